using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Tables.Client;

/// <summary>Lets an application serialize a removal, whose <c>Value</c> may throw.</summary>
internal sealed class ChangeConverter : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => true;

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(Typed<,>).MakeGenericType(typeToConvert.GenericTypeArguments))!;

    private sealed class Typed<TKey, TRow> : JsonConverter<Change<TKey, TRow>>
    {
        public override Change<TKey, TRow> Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var read = JsonSerializer.Deserialize<Members>(ref reader, options)!;
            return new(read.Key, read.Value, read.IsRemoved, read.Revision) { ResumeAfter = read.ResumeAfter ?? read.Revision };
        }

        public override void Write(Utf8JsonWriter writer, Change<TKey, TRow> value, JsonSerializerOptions options)
        {
            var (key, row, isRemoved, revision) = value;
            var members = new Members(key, row, isRemoved, revision, value.ResumeAfter);
            JsonSerializer.Serialize(writer, members, options);
        }

        private sealed record Members(TKey Key, TRow? Value, bool IsRemoved, long Revision, long? ResumeAfter);
    }
}
