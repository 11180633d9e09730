using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>A converter whose JSON is an array of a collection's items, or an object for a dictionary with simple keys.</summary>
internal interface ICollectionConverter
{
    CollectionModel Model { get; }
}

/// <summary>
/// Converts the collections that System.Text.Json would reverse, read without their comparer, or not read at all.
/// </summary>
/// <param name="includesLists">Whether to convert lists and arrays too, so that their items can be shared objects.</param>
internal sealed class CollectionConverters(bool includesLists) : JsonConverterFactory
{
    private static readonly HashSet<Type> Unsupported =
    [
        typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(ConcurrentBag<>),
    ];

    /// <summary>Returns whether a type can have <c>JsonExtensionData</c>, which works only with the built-in converter.</summary>
    public static bool MayBeExtensionData(Type type) =>
        type.IsAssignableTo(typeof(IDictionary<string, JsonElement>)) || type.IsAssignableTo(typeof(IDictionary<string, object>));

    public override bool CanConvert(Type typeToConvert)
    {
        if (CollectionModel.Of(typeToConvert) is not { CanBuild: true } model || MayBeExtensionData(typeToConvert))
        {
            return false;
        }

        var isBase64 = model.ItemType == typeof(byte)
            && (typeToConvert.IsArray || model.Definition == typeof(Memory<>) || model.Definition == typeof(ReadOnlyMemory<>));
        return model.MayHaveComparer || model.IsView || Unsupported.Contains(CollectionModel.Of(model.ImpliedType)!.Definition!)
            || (includesLists && !isBase64) || IsStructOfFloats(typeToConvert, model.ItemType);
    }

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var model = CollectionModel.Of(typeToConvert)!;
        var converter = model.IsDictionary
            ? typeof(DictionaryConverter<,,>).MakeGenericType([typeToConvert, .. model.ItemType.GenericTypeArguments])
            : typeof(SequenceConverter<,>).MakeGenericType(typeToConvert, model.ItemType);
        return (JsonConverter)Activator.CreateInstance(converter, options)!;
    }

    /// <summary>Inside a nullable struct, the built-in converter writes NaN and infinities, but cannot read them back.</summary>
    private static bool IsStructOfFloats(Type collection, Type itemType)
    {
        var item = Nullable.GetUnderlyingType(itemType) ?? itemType;
        return collection.IsValueType && (item == typeof(double) || item == typeof(float) || item == typeof(Half));
    }

    private class SequenceConverter<TCollection, T>(JsonSerializerOptions contract)
        : JsonConverter<TCollection>, ICollectionConverter
    {
        public CollectionModel Model { get; } = CollectionModel.Of(typeof(TCollection))!;

        // The contracts of the parts are resolved on first use, because a type may contain itself.
        private JsonTypeInfo<T> Item => field ??= InfoOf<T>();

        public override TCollection Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                if (!JsonEnvelope.TryOpen(ref reader, JsonEnvelope.Comparer))
                {
                    return (TCollection)Model.Build(ReadItems(ref reader), Model.ImpliedComparer);
                }

                var comparer = KeyComparer.Parse(reader.GetString() ?? string.Empty);
                JsonEnvelope.MoveToValue(ref reader);
                var items = ReadItems(ref reader);
                JsonEnvelope.Close(ref reader);
                return (TCollection)Model.Build(items, comparer);
            }
            catch (ArgumentException cause)
            {
                throw new JsonException(cause.Message, cause);
            }
        }

        public override void Write(Utf8JsonWriter writer, TCollection value, JsonSerializerOptions options)
        {
            var items = (IEnumerable<T>)Model.ItemsOf(value!);
            if (Model.ComparerOf(value!) is not { } comparer || comparer.HasNameOf(Model.ImpliedComparer))
            {
                WriteItems(writer, items);
                return;
            }

            writer.WriteStartObject();
            writer.WriteString(JsonEnvelope.Comparer, comparer.StoredName);
            writer.WritePropertyName(JsonEnvelope.Value);
            WriteItems(writer, items);
            writer.WriteEndObject();
        }

        protected JsonTypeInfo<TPart> InfoOf<TPart>() => (JsonTypeInfo<TPart>)contract.GetTypeInfo(typeof(TPart));

        protected virtual List<T> ReadItems(ref Utf8JsonReader reader)
        {
            if (reader.TokenType != JsonTokenType.StartArray)
            {
                throw new JsonException($"The JSON value could not be converted to {typeof(TCollection)}.");
            }

            var items = new List<T>();
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                items.Add(SharedObjects.Read(ref reader, Item));
            }

            return items;
        }

        protected virtual void WriteItems(Utf8JsonWriter writer, IEnumerable<T> items)
        {
            writer.WriteStartArray();
            foreach (var item in items)
            {
                SharedObjects.Write(writer, item, Item);
            }

            writer.WriteEndArray();
        }
    }

    /// <summary>Writes an object if the keys can be property names, and otherwise an array of pairs.</summary>
    private sealed class DictionaryConverter<TCollection, TKey, TValue>(JsonSerializerOptions contract)
        : SequenceConverter<TCollection, KeyValuePair<TKey, TValue>>(contract)
    {
        private bool? _hasSimpleKeys;

        private JsonTypeInfo<TKey> Key => field ??= InfoOf<TKey>();

        private JsonTypeInfo<TValue> Value => field ??= InfoOf<TValue>();

        private JsonConverter<TKey> KeyConverter => (JsonConverter<TKey>)Key.Converter;

        private bool HasSimpleKeys => _hasSimpleKeys ??= Key.Converter is JsonConverter<TKey> && typeof(TKey) != typeof(object)
            && Key.Converter.GetType().GetMethod(nameof(WriteAsPropertyName))!.DeclaringType != typeof(JsonConverter<TKey>);

        protected override List<KeyValuePair<TKey, TValue>> ReadItems(ref Utf8JsonReader reader)
        {
            if (reader.TokenType != JsonTokenType.StartObject)
            {
                return base.ReadItems(ref reader);
            }

            var items = new List<KeyValuePair<TKey, TValue>>();
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var key = KeyConverter.ReadAsPropertyName(ref reader, typeof(TKey), Key.Options);
                reader.Read();
                items.Add(new(key, SharedObjects.Read(ref reader, Value)));
            }

            return items;
        }

        protected override void WriteItems(Utf8JsonWriter writer, IEnumerable<KeyValuePair<TKey, TValue>> items)
        {
            if (!HasSimpleKeys || items.Any(HasAwkwardKey))
            {
                base.WriteItems(writer, items);
                return;
            }

            writer.WriteStartObject();
            foreach (var (key, value) in items)
            {
                KeyConverter.WriteAsPropertyName(writer, key!, Key.Options);
                SharedObjects.Write(writer, value, Value);
            }

            writer.WriteEndObject();
        }

        /// <summary>Users may choose the keys, so none may be mistaken for an envelope, or be unfit for a name.</summary>
        private static bool HasAwkwardKey(KeyValuePair<TKey, TValue> item) => item.Key switch
        {
            null or JsonEnvelope.Comparer or JsonEnvelope.Shared => true,
            double number => !double.IsFinite(number),
            float number => !float.IsFinite(number),
            _ => false,
        };
    }
}
