using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>A converter whose JSON is an array of a collection's items, or an object for a dictionary with simple keys.</summary>
internal interface ICollectionConverter
{
    CollectionModel Model { get; }

    /// <summary>The comparer with which collections are read; null if they have none.</summary>
    KeyComparer? Comparer { get; }
}

/// <summary>
/// Converts the collections that System.Text.Json would reverse, read without their comparer, or not read at all.
/// </summary>
/// <param name="keepsOrder">Whether a sorted collection keeps the written order even if its comparer would not.</param>
internal sealed class CollectionConverters(bool keepsOrder) : JsonConverterFactory
{
    private static readonly HashSet<Type> Unsupported =
    [
        typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(ConcurrentBag<>),
    ];

    /// <summary>Returns whether a type can have <c>JsonExtensionData</c>, which works only with the built-in converter.</summary>
    public static bool MayBeExtensionData(Type type) =>
        type.IsAssignableTo(typeof(IDictionary<string, JsonElement>)) || type.IsAssignableTo(typeof(IDictionary<string, object>));

    /// <summary>Returns whether the values of a type can be the names of properties.</summary>
    public static bool IsSimpleKey(JsonTypeInfo key) => key.Type != typeof(object)
        && key.Converter.GetType().GetMethod(nameof(JsonConverter<>.WriteAsPropertyName))!.DeclaringType!.BaseType
        != typeof(JsonConverter);

    public override bool CanConvert(Type typeToConvert)
    {
        if (CollectionModel.Of(typeToConvert) is not { CanBuild: true } model || MayBeExtensionData(typeToConvert))
        {
            return false;
        }

        return model.MayHaveComparer || model.IsView || Unsupported.Contains(CollectionModel.Of(model.ImpliedType)!.Definition!)
            || IsStructOfFloats(typeToConvert, model.ItemType);
    }

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var model = CollectionModel.Of(typeToConvert)!;
        return Create(model, options, model.ImpliedComparer, keepsOrder);
    }

    public static JsonConverter Create(CollectionModel model, JsonSerializerOptions options, KeyComparer? keys, bool keepsOrder)
    {
        var converter = model.IsDictionary
            ? typeof(DictionaryConverter<,,>).MakeGenericType([model.Type, .. model.ItemType.GenericTypeArguments])
            : typeof(SequenceConverter<,>).MakeGenericType(model.Type, model.ItemType);
        return (JsonConverter)Activator.CreateInstance(converter, options, keys, keepsOrder)!;
    }

    /// <summary>Inside a nullable struct, the built-in converter writes NaN and infinities, but cannot read them back.</summary>
    private static bool IsStructOfFloats(Type collection, Type itemType)
    {
        var item = Nullable.GetUnderlyingType(itemType) ?? itemType;
        return collection.IsValueType && (item == typeof(double) || item == typeof(float) || item == typeof(Half));
    }

    private class SequenceConverter<TCollection, T>(JsonSerializerOptions contract, KeyComparer? comparer, bool keepsOrder)
        : JsonConverter<TCollection>, ICollectionConverter
    {
        public CollectionModel Model { get; } = CollectionModel.Of(typeof(TCollection))!;

        public KeyComparer? Comparer => comparer;

        protected JsonSerializerOptions Contract => contract;

        private NestedConverter<T> Item => field ??= new(contract);

        public override TCollection Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                var items = ReadItems(ref reader);
                var used = keepsOrder && comparer is { IsSorted: true } order ? Model.KeepOrder(items, order) : comparer;
                return (TCollection)Model.Build(items, used);
            }
            catch (ArgumentException cause)
            {
                throw new JsonException(cause.Message, cause);
            }
        }

        public override void Write(Utf8JsonWriter writer, TCollection value, JsonSerializerOptions options) =>
            WriteItems(writer, (IEnumerable<T>)Model.ItemsOf(value!));

        protected virtual List<T> ReadItems(ref Utf8JsonReader reader)
        {
            if (reader.TokenType != JsonTokenType.StartArray)
            {
                throw new JsonException($"The JSON value could not be converted to {typeof(TCollection)}.");
            }

            var items = new List<T>();
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                items.Add(Item.Read(ref reader, typeof(T), contract));
            }

            return items;
        }

        protected virtual void WriteItems(Utf8JsonWriter writer, IEnumerable<T> items)
        {
            writer.WriteStartArray();
            foreach (var item in items)
            {
                Item.Write(writer, item, contract);
            }

            writer.WriteEndArray();
        }
    }

    /// <summary>Writes an object if the keys can be property names, and otherwise an array of pairs.</summary>
    private sealed class DictionaryConverter<TCollection, TKey, TValue>(
        JsonSerializerOptions contract, KeyComparer? comparer, bool keepsOrder)
        : SequenceConverter<TCollection, KeyValuePair<TKey, TValue>>(contract, comparer, keepsOrder)
    {
        private bool? _hasSimpleKeys;

        private JsonTypeInfo Key => field ??= Contract.GetTypeInfo(typeof(TKey));

        private NestedConverter<TValue> Value => field ??= new(Contract);

        private JsonConverter<TKey> KeyConverter => (JsonConverter<TKey>)Key.Converter;

        private bool HasSimpleKeys => _hasSimpleKeys ??= Key.Converter is JsonConverter<TKey> && IsSimpleKey(Key);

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
                items.Add(new(key, Value.Read(ref reader, typeof(TValue), Contract)));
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
                Value.Write(writer, value, Contract);
            }

            writer.WriteEndObject();
        }

        /// <summary>Returns whether a key is unfit for the name of a property.</summary>
        private static bool HasAwkwardKey(KeyValuePair<TKey, TValue> item) => item.Key switch
        {
            null => true,
            double number => !double.IsFinite(number),
            float number => !float.IsFinite(number),
            _ => false,
        };
    }
}
