using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Raft.Actors.Serialization.Json;

/// <summary>A member that was not read back as it was written. It holds no values, because those are never logged.</summary>
/// <param name="Path">The member, relative to the compared value, such as <c>.Orders[2].Note</c>.</param>
/// <param name="Change">What happened to the member.</param>
/// <param name="Remedy">How to store the member in the library's JSON.</param>
internal sealed record ValueDifference(string Path, string Change, string Remedy)
{
    /// <summary>The declared type of the innermost object around the member that is not one of .NET's, or null.</summary>
    public Type? Owner { get; init; }

    public ValueDifference Under(string parent) => this with { Path = parent + Path };
}

/// <summary>
/// Decides whether a value that was read back behaves as the one that was written: in its fields, in the order and comparers of
/// its collections, and in which of its objects are shared. An instance serves one comparison.
/// </summary>
/// <remarks>
/// <c>Equals</c> cannot decide this. A record compares its lists by reference, and an entity compares only its id.
/// </remarks>
internal sealed class ValueComparer
{
    /// <summary>More levels than a value within the depth limit of JSON has, but too few to overflow the stack.</summary>
    private const int MaxDepth = 256;

    private const int HashDepth = 6;

    private const string StoreIt =
        "give it a public property or [JsonInclude], supply a converter that keeps it, or add [NotStored] if it is not needed";

    // Maps each written object that has an identity to the object that it was read as.
    private Dictionary<object, object>? _partners;

    // The same for the collections behind views. They matter only if a member can change them.
    private Dictionary<object, object>? _sources;
    private int _depth;

    /// <summary>
    /// Whether to compare only the data, as for a result: not comparers, null with empty, or the zone of a time.
    /// </summary>
    public bool ComparesOnlyData { get; init; }

    /// <summary>Whether any type may have been written by a converter, because the serializer is not the library's.</summary>
    public bool AssumesConverters { get; init; }

    /// <summary>Whether an object that several members share may be read back as several.</summary>
    public bool IgnoresSharing { get; init; }

    /// <summary>The type whose tables are not compared, or null.</summary>
    public Type? Root { get; init; }

    /// <summary>Returns the first difference, or null.</summary>
    /// <param name="written">The original.</param>
    /// <param name="read">The value that was read back.</param>
    /// <param name="declared">The type through which the program uses both.</param>
    public ValueDifference? Compare(object? written, object? read, Type declared) =>
        Compare(written, read, declared, AssumesConverters);

    private static ValueDifference? CompareScalars(object written, object read, bool comparesOnlyData)
    {
        var isEqual = (written, read) switch
        {
            (DateTime { Kind: DateTimeKind.Local } left, DateTime right) when comparesOnlyData => left.ToUniversalTime() == right,
            (DateTime left, DateTime right) => left == right && left.Kind == right.Kind,
            (DateTimeOffset left, DateTimeOffset right) => left.EqualsExact(right),
            (JsonElement left, JsonElement right) => left.ValueKind == right.ValueKind
                && (left.ValueKind == JsonValueKind.Undefined || JsonElement.DeepEquals(left, right)),
            (JsonDocument left, JsonDocument right) => JsonElement.DeepEquals(left.RootElement, right.RootElement),
            (JsonNode left, JsonNode right) => JsonNode.DeepEquals(left, right)
                && (comparesOnlyData || !(IgnoresCase(left) || BecomesString(left))),
            (IActorRef left, IActorRef right) => left.Path.Elements.SequenceEqual(right.Path.Elements),
            _ => written.Equals(read),
        };
        return isEqual ? null : written switch
        {
            _ when written.GetType() != read.GetType() => TypeChanged(written, read),
            DateTime { Kind: DateTimeKind.Local } => new(string.Empty, "is a local time", "use UTC or a DateTimeOffset"),
            JsonNode node when IgnoresCase(node) =>
                new(string.Empty, "ignores the case of names, but is read back without that", "use default JsonNodeOptions"),
            JsonNode node when BecomesString(node) =>
                new(string.Empty, "holds a value, such as a Guid or a time, that is read back as a string", "store its string"),
            string text when !JsonContract.IsWellFormed(text) =>
                new(string.Empty, "contains half of a surrogate pair", "cut strings only between characters, or use bytes"),
            _ => new(string.Empty, "is read back with another value", StoreIt),
        };
    }

    private static bool IgnoresCase(JsonNode? node) => node switch
    {
        JsonObject members => members.Options?.PropertyNameCaseInsensitive == true
            || members.Any(member => IgnoresCase(member.Value)),
        JsonArray items => items.Any(IgnoresCase),
        _ => false,
    };

    private static bool BecomesString(JsonNode? node) => node switch
    {
        JsonObject members => members.Any(static member => BecomesString(member.Value)),
        JsonArray items => items.Any(BecomesString),
        JsonValue value => value.GetValueKind() == JsonValueKind.String && !value.TryGetValue<string>(out _),
        _ => false,
    };

    private static ValueDifference TypeChanged(object written, object read) => new(
        string.Empty,
        $"is a '{written.GetType()}', but is read back as a '{read.GetType()}'",
        "declare it with its own type, or with an abstract type of the same assembly");

    private static object? NullIfDefault(object? value) => JsonContract.IsDefaultImmutableArray(value) ? null : value;

    private static IReadOnlyList<object?> ToList(IEnumerable items) => items as object?[] ?? [.. items.Cast<object?>()];

    private static bool IsEmpty(object value) =>
        value is "" || CollectionModel.Of(value.GetType())?.ItemsOf(value).Cast<object>().Any() == false;

    /// <summary>Returns whether a private field is set on only one side, as a cache is after its first use.</summary>
    private static bool MayBeCache(object written, object read, FieldModel field)
    {
        if (field is not { IsHidden: true, IsMutable: true, IsIgnored: false })
        {
            return false;
        }

        var unset = JsonDefaults.ZeroOf(field.Info.FieldType);
        var isUnsetInCopy = RuntimeHelpers.Equals(unset, field.Info.GetValue(read));
        return isUnsetInCopy != RuntimeHelpers.Equals(unset, field.Info.GetValue(written));
    }

    /// <summary>A collection that is not stored may lose items. If it gains some, then reading has raised events again.</summary>
    private static ValueDifference? FindRepeatedEffect(object? written, object? read) =>
        NullIfDefault(written) is ICollection { Count: 0 } && NullIfDefault(read) is ICollection { Count: > 0 }
            ? new(
                string.Empty,
                "is empty, but a constructor or a setter fills it whenever the object is read",
                "add a parameterless constructor that has no such effect, which may be private, and make the setter private")
            : null;

    /// <summary>A view that only another constructor creates is null after reading, unless its getter creates it.</summary>
    private ValueDifference? FindLostView(object written, object read, FieldModel field) =>
        !AssumesConverters && !ComparesOnlyData && field.Info.GetValue(read) is null
        && ValueModel.PropertyOf(field.Info) is { } property && ValueModel.BackingFieldOf(property) is not null
        && field.Info.GetValue(written) is { } view && CollectionModel.Of(view.GetType())?.FindMutableSource(view) is not null
            ? new(string.Empty, "is a view of a collection, but is read back as null", "compute it with '=>'")
            : null;

    /// <summary>Returns a hash that is the same for values that have no difference, and ignores order.</summary>
    private static int HashOf(object? value, int depth)
    {
        if (NullIfDefault(value) is null || depth == 0 || IsEmpty(value!))
        {
            return 0;
        }

        var model = ValueModel.Of(value!.GetType());
        if (model.IsScalar)
        {
            return value switch
            {
                DateTime time => (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).GetHashCode(),
                JsonElement or JsonDocument or JsonNode or IActorRef => 0,
                _ => value.GetHashCode(),
            };
        }

        // Hidden fields may be caches, except in .NET's own pairs and tuples.
        var isPair = model is { IsFramework: true, Type.IsGenericType: true };
        var parts = model.Collection?.ItemsOf(value).Cast<object?>()
            ?? model.Fields.Where(field => !field.IsIgnored && !field.IsIgnoredElsewhere && (!field.IsHidden || isPair))
                .Select(field => field.Info.GetValue(value));
        return parts.Aggregate(0, (sum, part) => unchecked(sum + HashCode.Combine(HashOf(part, depth - 1))));
    }

    private ValueDifference? Compare(object? written, object? read, Type declared, bool isConverted)
    {
        written = NullIfDefault(written);
        read = NullIfDefault(read);
        if (written is null || read is null)
        {
            return CompareWithNull(written, read);
        }

        var model = ValueModel.Of(written.GetType());
        if (model.IsScalar)
        {
            return CompareScalars(written, read, ComparesOnlyData);
        }

        isConverted |= model.HasConverter;
        if (_depth > 0 && HasIdentity(written, model, isConverted))
        {
            _partners ??= new(ReferenceEqualityComparer.Instance);
            if (!_partners.TryAdd(written, read))
            {
                return CompareIdentity(written, read, _partners);
            }

            if (CompareIdentity(written, read, _sources) is { } detached)
            {
                return detached;
            }
        }

        // This includes two zeroed structs, whose own Equals may throw.
        if (RuntimeHelpers.Equals(written, read))
        {
            return null;
        }

        if (_depth == MaxDepth)
        {
            return new(string.Empty, $"is nested more than {MaxDepth} levels deep", "store the items in a list");
        }

        _depth++;
        var difference = model.Collection is null
            ? CompareObjects(written, read, model, isConverted)
            : CompareCollections(written, read, model, declared, isConverted);
        _depth--;
        return difference is { Owner: null } && !model.IsFramework ? difference with { Owner = declared } : difference;
    }

    private ValueDifference? CompareWithNull(object? written, object? read)
    {
        if (written is not null)
        {
            return new(string.Empty, "is read back as null", StoreIt);
        }

        if (read is null || (ComparesOnlyData && IsEmpty(read)))
        {
            return null;
        }

        var remedy = IsEmpty(read) ? "give it a value, or declare it nullable" : StoreIt;
        return new(string.Empty, "is null, but is read back with a value", remedy);
    }

    /// <summary>A converter decides for itself whether an immutable object is read as a new instance.</summary>
    private static bool HasIdentity(object value, ValueModel model, bool isConverted) => model.Collection is { } collection
        ? collection.IsMutable(value)
        : isConverted ? model.IsMutable && !model.HasOwnEquals : model.HasIdentity;

    /// <summary>Verifies that a written object, which was met before as a member or behind a view, is one object again.</summary>
    private ValueDifference? CompareIdentity(object written, object read, Dictionary<object, object>? earlier)
    {
        if (IgnoresSharing || earlier?.GetValueOrDefault(written) is not { } partner || ReferenceEquals(partner, read))
        {
            return null;
        }

        return new(
            string.Empty,
            "is shared with another member, but is read back as a separate object",
            "store a copy or a key in one of the members, or compute it from the other");
    }

    private ValueDifference? CompareObjects(object written, object read, ValueModel model, bool isConverted)
    {
        if (written.GetType() != read.GetType())
        {
            // A converter may read an equal value as another subclass.
            return isConverted && model.HasOwnEquals && written.Equals(read) ? null : TypeChanged(written, read);
        }

        if (!ComparesOnlyData && !model.IsFramework && EnumerationClasses.IsLost(written, read))
        {
            return new(
                string.Empty,
                "is one of its type's static instances, but is read back as a new one for which == is false",
                "store an enum, define ==, or supply a converter that returns the instance");
        }

        if (written is Delegate function)
        {
            return function.Method == ((Delegate)read).Method
                ? Compare(function.Target, ((Delegate)read).Target, typeof(object), isConverted)
                : new(string.Empty, "is read back as another delegate", StoreIt);
        }

        // A Lazy that has been used is a cache.
        if (model is { IsFramework: true, Type.Name: "Lazy`1" }
            && model.Type.GetProperty(nameof(Lazy<>.IsValueCreated))!.GetValue(written) is true)
        {
            var value = model.Type.GetProperty(nameof(Lazy<>.Value))!;
            return Compare(value.GetValue(written), value.GetValue(read), value.PropertyType, isConverted);
        }

        // A class such as Regex or StringBuilder has no Equals, and its fields are caches and buffers.
        if (isConverted && model is { IsFramework: true, Type.IsGenericType: false, Type.IsValueType: false })
        {
            return CompareScalars($"{written}", $"{read}", ComparesOnlyData);
        }

        return CompareFields(written, read, model, isConverted);
    }

    private ValueDifference? CompareFields(object written, object read, ValueModel model, bool isConverted)
    {
        // A type that needs a converter is often a library's, whose caches the application cannot mark as ignored.
        var skipsHidden = isConverted && model is { HasOwnEquals: true, IsFramework: false } && written.Equals(read);
        List<FieldModel>? caches = null;
        foreach (var field in model.HaveEqualPrimitives(written, read) ? model.ComplexFields : model.Fields)
        {
            var isIgnoredBySerializer = AssumesConverters && (field.IsIgnored || field.IsIgnoredElsewhere);
            if (isIgnoredBySerializer || (skipsHidden && field.IsHidden) || (field.IsTable && model.Type == Root))
            {
                continue;
            }

            if (!model.IsFramework && MayBeCache(written, read, field))
            {
                caches ??= [];
                caches.Add(field);
            }
            else if (CompareField(written, read, field, isConverted) is { } found)
            {
                return found;
            }
        }

        return caches is null ? null : CompareCaches(written, model.CopyWithCaches(read), caches, isConverted);
    }

    /// <summary>A cache is no difference if the copy computes the same. Using the original instead would change it.</summary>
    private ValueDifference? CompareCaches(object written, object used, List<FieldModel> caches, bool isConverted) =>
        caches.Select(cache => CompareField(written, used, cache, isConverted)).FirstOrDefault(static found => found is not null);

    private ValueDifference? CompareField(object written, object read, FieldModel field, bool isConverted)
    {
        var info = field.Info;
        var found = field.IsIgnored
            ? FindRepeatedEffect(info.GetValue(written), info.GetValue(read)) ?? FindLostView(written, read, field)
            : Compare(info.GetValue(written), info.GetValue(read), info.FieldType, isConverted || field.HasConverter);
        return found?.Under($".{field.Name}");
    }

    private ValueDifference? CompareCollections(object written, object read, ValueModel model, Type declared, bool isConverted)
    {
        var actual = model.Collection!;

        // Behind one of .NET's interfaces any implementation will do, and an array may hold a derived type.
        var isGeneral = declared.IsSZArray || (declared.IsInterface && JsonContract.IsFrameworkType(declared));
        var used = (isGeneral ? CollectionModel.Of(declared) : null) ?? actual;
        if (CollectionModel.Of(read.GetType()) is not { } other || (used == actual && other.Type != actual.Type))
        {
            return TypeChanged(written, read);
        }

        if (actual.FindMutableSource(written) is { } source)
        {
            var readSource = other.FindMutableSource(read) ?? read;
            _sources ??= new(ReferenceEqualityComparer.Instance);
            _sources.TryAdd(source, readSource);
            if (CompareIdentity(source, readSource, _partners) is { } detached)
            {
                return detached;
            }
        }

        if (!ComparesOnlyData && actual.HasValueComparer(written) && !other.HasValueComparer(read))
        {
            return new(string.Empty, "has a value comparer, but is read back without it", "use the default value comparer");
        }

        var hasStableOrder = actual.HasStableOrder(written) && other.HasStableOrder(read);
        return CompareComparers(used.ComparerOf(written), used.ComparerOf(read))
            ?? CompareItems(written, read, used, hasStableOrder, isConverted)
            ?? (used == actual ? CompareFields(written, read, model, isConverted) : null);
    }

    private ValueDifference? CompareComparers(KeyComparer? written, KeyComparer? read)
    {
        var isKept = ComparesOnlyData || written == read
            || (written?.IsSorted == read?.IsSorted && IsEqualOnItsOwn(written?.Instance, read?.Instance, typeof(object), false));
        return isKept ? null : new(
            string.Empty,
            $"has the comparer '{NameOf(written)}', but is read back with '{NameOf(read)}'",
            "comparers are not stored, so use that one, or hold the collection in a property whose initializer has yours");

        static string NameOf(KeyComparer? comparer) => comparer is var (isSorted, instance)
            ? instance?.GetType().Name ?? (isSorted ? "default order" : "default equality")
            : "none";
    }

    private ValueDifference? CompareItems(
        object written, object read, CollectionModel model, bool hasStableOrder, bool isConverted)
    {
        if (model.HaveEqualPrimitives(written, read))
        {
            return null;
        }

        var writtenItems = ToList(model.ItemsOf(written));
        var readItems = ToList(model.ItemsOf(read));
        if (writtenItems.Count != readItems.Count)
        {
            return new(
                string.Empty,
                $"has {writtenItems.Count} items, but is read back with {readItems.Count}",
                "keep it in a public property, and do not change an object while it is a key");
        }

        if (!hasStableOrder)
        {
            readItems = Align(writtenItems, readItems, model.ItemType, isConverted);
        }

        for (var index = 0; index < writtenItems.Count; index++)
        {
            if (Compare(writtenItems[index], readItems[index], model.ItemType, isConverted) is { } found)
            {
                return found.Under($"[{index}]");
            }
        }

        return null;
    }

    /// <summary>
    /// Puts the items that were read in the order of their originals. The collection's own lookup cannot, because a key may be
    /// compared by reference. An item without an equal is paired with a leftover, so that the difference is reported.
    /// </summary>
    private List<object?> Align(IReadOnlyList<object?> written, IReadOnlyList<object?> read, Type itemType, bool isConverted)
    {
        var byHash = read.GroupBy(static item => HashOf(item, HashDepth))
            .ToDictionary(static bucket => bucket.Key, Enumerable.ToList);
        var aligned = new List<object?>(written.Count);
        var unmatched = new List<int>();
        foreach (var item in written)
        {
            var candidates = byHash.GetValueOrDefault(HashOf(item, HashDepth)) ?? [];
            var position = candidates.Count == 1
                ? 0
                : candidates.FindIndex(candidate => IsEqualOnItsOwn(item, candidate, itemType, isConverted));
            aligned.Add(position < 0 ? null : candidates[position]);
            if (position < 0)
            {
                unmatched.Add(aligned.Count - 1);
            }
            else
            {
                candidates.RemoveAt(position);
            }
        }

        foreach (var (index, leftover) in unmatched.Zip(byHash.Values.SelectMany(static candidates => candidates)))
        {
            aligned[index] = leftover;
        }

        return aligned;
    }

    /// <summary>Compares two values without recording which objects belong together.</summary>
    private bool IsEqualOnItsOwn(object? written, object? read, Type declared, bool isConverted) =>
        new ValueComparer
        {
            ComparesOnlyData = ComparesOnlyData,
            AssumesConverters = AssumesConverters,
            IgnoresSharing = true,
            _depth = _depth,
        }.Compare(written, read, declared, isConverted) is null;
}
