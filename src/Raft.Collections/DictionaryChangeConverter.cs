using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Collections;

/// <summary>Lets an application serialize a removal, whose <c>Value</c> may throw.</summary>
internal sealed class DictionaryChangeConverter : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => true;

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(Typed<,>).MakeGenericType(typeToConvert.GenericTypeArguments))!;

    private sealed class Typed<TKey, TValue> : JsonConverter<DictionaryChange<TKey, TValue>>
    {
        public override DictionaryChange<TKey, TValue> Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var read = JsonSerializer.Deserialize<Members>(ref reader, options)!;
            return new(read.Key, read.Value, read.Version)
            {
                IsRemoved = read.IsRemoved,
                IsExpired = read.IsExpired,
                IsLast = read.IsLast,
            };
        }

        public override void Write(Utf8JsonWriter writer, DictionaryChange<TKey, TValue> value, JsonSerializerOptions options)
        {
            var members = new Members(
                value.Key, value.IsRemoved ? default : value.Value, value.Version, value.IsRemoved, value.IsExpired,
                value.IsLast);
            JsonSerializer.Serialize(writer, members, options);
        }

        private sealed record Members(TKey Key, TValue? Value, long Version, bool IsRemoved, bool IsExpired, bool IsLast = true);
    }
}
