using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Json;

/// <summary>Encodes and decodes the rows of one type, which any release may have written. Thread-safe.</summary>
internal sealed class RowCodec
{
    private static readonly ConcurrentDictionary<(Type Type, bool IsRoot), RowCodec> Codecs = [];

    private readonly Type _type;
    private readonly JsonContract _contract;

    private RowCodec(Type type, bool isRoot)
    {
        _type = type;
        _contract = isRoot && ValueModel.Of(type).HasTables ? JsonContract.ForRoot(type) : JsonContract.States;
        _contract.Require(type);
    }

    /// <summary>Whether only reflection can change a value in place, at any depth.</summary>
    public bool IsImmutable => ValueModel.Of(_type).IsImmutable;

    /// <summary>Whether a value may change in place. Even a record may, because object mappers call its init accessors.</summary>
    public bool MayChangeInPlace => !ValueModel.Of(_type).IsPrimitiveValue;

    public Type Type => _type;

    public JsonContract Contract => _contract;

    /// <summary>Whether merely using a value may change it, as a getter does that fills its field.</summary>
    public bool MayChangeWhenRead => !IsImmutable && Shape.HasMethods;

    public JsonShape Shape => _contract.ShapeOf(_type);

    public DirectCodec? Direct => _contract.FindDirectCodec(_type);

    /// <summary>Returns the codec of a table's rows.</summary>
    /// <exception cref="NotSupportedException">The type is not plain data, or contains a table.</exception>
    public static RowCodec Of(Type type) => Codecs.GetOrAdd((type, false), Create);

    /// <summary>Returns the codec of a state, whose own tables are neither written, read nor compared.</summary>
    /// <exception cref="NotSupportedException">The type is not plain data, or has a nested table.</exception>
    public static RowCodec OfRoot(Type type) => Codecs.GetOrAdd((type, true), Create);

    /// <summary>Decodes a row, and ignores the properties that this release lacks.</summary>
    /// <exception cref="JsonException">
    /// The row has a derived type or an enum member that this release lacks, or a property of another type.
    /// </exception>
    public object Read(ReadOnlySpan<byte> json) => Read(json, out _);

    /// <summary>Decodes a row, and reports whether <see cref="Direct"/> has read it, so that nothing in it is unknown.</summary>
    public object Read(ReadOnlySpan<byte> json, out bool wasReadDirectly)
    {
        try
        {
            if (Direct?.TryRead(json) is { } direct)
            {
                wasReadDirectly = true;
                return direct;
            }

            wasReadDirectly = false;
            var value = _contract.Read(json, _type);
            var shape = Shape;
            var reason = JsonUsage.FindUnreadable(json, shape)
                ?? (shape.MayMergeItems ? FindAltered(json, WriteUnverified(value)) : null);
            return reason is null ? value : throw new JsonException(reason);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            var (member, reason) = JsonContract.Locate(cause, _type);
            throw new JsonException(
                $"this release cannot read a stored '{member}' ({reason}); roll back to the release that wrote it, or keep the "
                + "old type and convert its rows with Migrate",
                cause);
        }
    }

    /// <summary>Deserializes a value that an operator has supplied.</summary>
    /// <exception cref="JsonException">The type cannot read it, or would change it.</exception>
    public object ReadInput(ReadOnlySpan<byte> json)
    {
        object value;
        try
        {
            value = Read(json);
        }
        catch (JsonException unreadable) when (unreadable.InnerException is { } cause)
        {
            var (member, reason) = JsonContract.Locate(cause, _type);
            throw new JsonException($"the value does not fit '{member}' ({reason}); write it as an export does", cause);
        }

        RequireUnalteredIn(value, json);
        return value;
    }

    /// <summary>Verifies that this release's types leave the values of a stored row as they are.</summary>
    /// <exception cref="JsonException">They do not.</exception>
    public void RequireUnalteredIn(object read, ReadOnlySpan<byte> stored) => RequireUnaltered(stored, WriteUnverified(read));

    /// <summary>Lets the unknown properties of a row follow the objects of the value that was read from it.</summary>
    public void AddOrigins(object value, ReadOnlySpan<byte> stored, RowMatcher origins) =>
        origins.AddOrigins(Parse(stored), Parse(WriteUnverified(value)).Bind(value));

    /// <summary>Verifies that none of a value's new objects is a copy that loses unknown properties.</summary>
    /// <param name="value">The value.</param>
    /// <param name="stored">The row that the value was derived from; empty if there is none.</param>
    /// <param name="origins">The objects that the transaction has loaded.</param>
    /// <exception cref="RoundTripException">An object seems to be such a copy.</exception>
    public void RequireNoCopy(object value, ReadOnlySpan<byte> stored, RowMatcher origins)
    {
        var written = Parse(WriteUnverified(value)).Bind(value);
        var successors = origins.Match(stored.IsEmpty ? null : Parse(stored), written).Select(static pair => pair.Written);
        foreach (var node in written.SelfAndDescendants().Except(successors.OfType<RowNode>()))
        {
            if (node.Instance is { } created)
            {
                origins.Copies.RequireOriginal(created, isRow: node == written);
            }
        }
    }

    /// <summary>Encodes a new row, and verifies that reading it returns an equal value.</summary>
    /// <exception cref="RoundTripException">It does not. The message names the member, and the remedy.</exception>
    public byte[] Write(object value, RowMatcher? origins = null) =>
        KeepUnknown(value, TryWriteDirectly(value) ?? Verify(value, _contract.Write(value, _type)), stored: null, origins);

    /// <summary>Encodes a value for a comparison or a copy. The result must not be stored.</summary>
    public byte[] WriteUnverified(object value) => Direct?.TryWrite(value) ?? _contract.Write(value, _type);

    /// <summary>Encodes a value that replaces a row, and keeps the row's properties that this release lacks.</summary>
    /// <returns>The new row, or null if the value is what this release reads from the stored one.</returns>
    /// <exception cref="RoundTripException">The value cannot be stored, or an unknown property cannot be kept.</exception>
    /// <exception cref="JsonException">This release cannot read the stored row.</exception>
    public byte[]? Rewrite(object value, ReadOnlySpan<byte> stored, RowMatcher? origins = null, TypeSchema[]? schemas = null)
    {
        var directJson = Direct?.TryWrite(value);
        if (directJson is not null && stored.SequenceEqual(directJson))
        {
            return null;
        }

        var previous = Read(stored, out var wasReadDirectly);
        if (directJson is not null && wasReadDirectly && stored.SequenceEqual(Direct!.TryWrite(previous))
            && Direct.TryReadBack(directJson) is not null)
        {
            return KeepUnknown(value, directJson, stored: null, origins);
        }

        var json = _contract.Write(value, _type);
        var previousJson = stored.SequenceEqual(json) ? json : _contract.Write(previous, _type);
        RequireUnaltered(stored, previousJson);

        // The JSON shows neither private fields nor which objects are shared.
        if (json.AsSpan().SequenceEqual(previousJson) && _contract.IsKeptIn(value, previous, _type))
        {
            return null;
        }

        var predecessor = stored.SequenceEqual(previousJson) ? null : Parse(stored);
        return KeepUnknown(value, Verify(value, json), predecessor, origins, schemas);
    }

    /// <summary>Returns what <see cref="TryUpdate"/> needs to know about a value before a handler changes it.</summary>
    public object? Remember(object value) => MayChangeInPlace ? ValueModel.Of(value.GetType()).CopyShallow(value) : value;

    /// <summary>
    /// Does the work of <see cref="Rewrite"/> for the most common change, without decoding the stored row again: one of the
    /// object's own numbers or strings differs, and the new row has all the properties of the old one.
    /// </summary>
    /// <param name="value">The new value.</param>
    /// <param name="original">The result of <see cref="Remember"/> for the value that was read from the stored row.</param>
    /// <param name="stored">The stored row.</param>
    /// <param name="wasReadDirectly">Whether <see cref="Direct"/> has read that row.</param>
    /// <returns>The new row, or null if the change is of another kind.</returns>
    /// <exception cref="RoundTripException">The value cannot be stored.</exception>
    public byte[]? TryUpdate(object value, object original, ReadOnlySpan<byte> stored, bool wasReadDirectly = false)
    {
        if (value.GetType() != original.GetType() || !ValueModel.Of(value.GetType()).HasChangedPrimitive(value, original))
        {
            return null;
        }

        if (wasReadDirectly && TryWriteDirectly(value) is { } directJson)
        {
            return directJson;
        }

        var json = _contract.Write(value, _type);
        return !stored.SequenceEqual(json) && JsonStructure.DifferOnlyInScalars(stored, json) ? Verify(value, json) : null;
    }

    /// <summary>Returns a property that holds data although this release lacks it, as <c>Type.Name</c>, or null.</summary>
    public string? FindUnknown(ReadOnlySpan<byte> stored) => JsonUsage.FindLost(stored, Shape)?.ToString();

    private static RowCodec Create((Type Type, bool IsRoot) key) => new(key.Type, key.IsRoot);

    private byte[]? TryWriteDirectly(object value) =>
        Direct is { } direct && direct.TryWrite(value) is { } json && direct.TryReadBack(json) is not null ? json : null;

    private RowNode Parse(ReadOnlySpan<byte> json) => new(JsonNode.Parse(json), Shape, _contract);

    private string? FindAltered(ReadOnlySpan<byte> stored, byte[] read) =>
        !stored.SequenceEqual(read) && JsonDifference.FindAltered(Parse(stored), Parse(read)) is { } path
            ? "a constructor, a collection or a nullable annotation changes the stored "
                + $"'{_type.Name}{JsonPaths.WithoutKeys(path, _type)}' when it is read"
            : null;

    private void RequireUnaltered(ReadOnlySpan<byte> stored, byte[] read)
    {
        if (FindAltered(stored, read) is { } reason)
        {
            throw new JsonException($"{reason}; keep stored values as they are, or convert the rows with Migrate");
        }
    }

    private byte[] KeepUnknown(object value, byte[] json, RowNode? stored, RowMatcher? origins, TypeSchema[]? schemas = null)
    {
        var mayHaveUnknown = origins is not null || (stored is not null && CarryOver.HasUnknown(stored));
        if (!mayHaveUnknown
            || CarryOver.Merge(stored, Parse(json).Bind(value), origins ?? new(), schemas ?? []) is not { } merged)
        {
            return json;
        }

        return _contract.IsKeptIn(value, Read(merged), _type) ? merged : throw new RoundTripException(
            $"'{_type.Name}' is read back with another value once the properties that this release lacks are carried over; run "
            + "the release that wrote the row");
    }

    private byte[] Verify(object value, byte[] json)
    {
        _contract.Verify(value, _type, json);
        return JsonUsage.FindUnreadable(json, Shape) is { } reason
            ? throw new RoundTripException($"'{_type.Name}' cannot be read back: {reason}; declare it, or supply a converter")
            : json;
    }
}
