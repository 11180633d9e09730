using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Json;

namespace Raft.Tables.Tables;

/// <summary>A conversion between two types of a table's rows.</summary>
/// <param name="Version">The group's command version from which rows are stored in the new type.</param>
/// <param name="OldType">The type before the migration.</param>
/// <param name="NewType">The type after it.</param>
/// <param name="Up">Converts an old row.</param>
/// <param name="Down">Converts a new row back, while a server may still need the old type.</param>
internal sealed record RowMigration(
    int Version, Type OldType, Type NewType, Func<object, object?> Up, Func<object, object?> Down)
{
    /// <summary>Whether <see cref="Up"/> may discard data, so that <see cref="Down"/> cannot restore the old row.</summary>
    public bool IsLossy { get; init; }

    /// <summary>The names of the application's two methods.</summary>
    public string Functions { get; init; } = string.Empty;

    /// <summary>The codec of <see cref="OldType"/>; null until its first use.</summary>
    public RowCodec? OldCodec { get; set; }
}

/// <summary>
/// Converts between the objects that handlers see and the rows of any release so far. A row's <i>stage</i> is the number of this
/// type's migrations that it has passed.
/// </summary>
/// <param name="owner">The table's name, for error messages.</param>
/// <param name="type">The type that handlers see.</param>
/// <param name="codecOf">Returns the codec of that type or an earlier one.</param>
internal sealed class RowType(string owner, Type type, Func<Type, RowCodec> codecOf)
{
    private readonly List<RowMigration> _migrations = [];

    public string Owner => owner;

    public Type Type => type;

    public IReadOnlyList<RowMigration> Migrations => _migrations;

    public int LatestVersion => VersionOf(_migrations.Count);

    public RowCodec Codec => field ??= codecOf(type);

    public void Add(RowMigration migration)
    {
        _migrations.Add(migration);
        _migrations.Sort(static (left, right) => left.Version.CompareTo(right.Version));
    }

    /// <exception cref="NotSupportedException">A type cannot be stored, or the migrations do not lead to the last.</exception>
    public void Validate()
    {
        _ = Codec;
        for (var stage = 0; stage < _migrations.Count; stage++)
        {
            _ = CodecAt(stage);
            var needed = stage + 1 < _migrations.Count ? _migrations[stage + 1].OldType : type;
            if (_migrations[stage].NewType != needed)
            {
                throw new NotSupportedException(
                    $"migration {_migrations[stage].Version} of {owner} returns {_migrations[stage].NewType.Name}, but "
                    + $"{needed.Name} is needed next; let each migration return the type that the next one takes");
            }
        }
    }

    /// <summary>Returns the version in which rows are written at one of the group's versions.</summary>
    public int GetWrittenVersion(int groupVersion) => VersionOf(StageAt(groupVersion));

    public object Read(RowValue row) => Read(row, out _);

    /// <summary>Returns the object of a row, and its <see cref="RowValue.WasReadDirectly"/>.</summary>
    public object Read(RowValue row, out bool wasReadDirectly) =>
        Migrate(CodecOf(row).Read(Complete(row).Span, out wasReadDirectly), row);

    /// <summary>Returns the JSON of a row, with the stored defaults of the properties that it lacks.</summary>
    public ReadOnlyMemory<byte> Complete(RowValue row) =>
        row.Defaults is { } defaults && CodecOf(row).Direct?.TryRead(row.Json.Span) is null
            ? defaults.Complete(row.Json)
            : row.Json;

    /// <summary>Verifies that a readable row reads as it was stored, and the same each time.</summary>
    /// <param name="row">The row.</param>
    /// <param name="value">The object that was just read from it.</param>
    /// <exception cref="Exception">It does not, or the application's code has failed.</exception>
    public void RequireFaithful(RowValue row, object value)
    {
        var codec = CodecOf(row);
        var json = Complete(row).Span;
        row.Defaults?.RequireConstant(row.Json.Span);
        var stored = codec.Read(json);
        codec.RequireUnalteredIn(stored, json);
        if (row.Version != LatestVersion
            && JsonDifference.Find(Codec.Type, Codec.WriteUnverified(value), WriteMigrated(stored, row)) is { } varying)
        {
            throw new NotSupportedException(
                $"its migration gives '{varying}' another value each time; compute it from the old row, without a clock or "
                + "a new ID");
        }
    }

    /// <summary>Migrates the object of a row for a comparison. Reading the row has shown that nothing is lost.</summary>
    private byte[] WriteMigrated(object value, RowValue row)
    {
        for (var stage = StageOf(row); stage < _migrations.Count; stage++)
        {
            value = _migrations[stage].Up(value) ?? throw ReturnedNull(stage);
        }

        return Codec.WriteUnverified(value);
    }

    /// <summary>Converts the object of a row from its stored type to the one that handlers see.</summary>
    private object Migrate(object value, RowValue row)
    {
        for (var stage = StageOf(row); stage < _migrations.Count; stage++)
        {
            value = ConvertUp(value, stage);
        }

        return value;
    }

    /// <summary>Serializes an object in place of a row. Returns null if the row already reads as that object.</summary>
    /// <param name="value">The object.</param>
    /// <param name="replaced">The row whose unknown properties are carried over; null for a new row.</param>
    /// <param name="groupVersion">The group's command version.</param>
    /// <param name="origins">The <see cref="Transaction.Origins"/>.</param>
    public RowValue? Write(object value, RowValue? replaced, int groupVersion, RowMatcher? origins = null)
    {
        if (replaced is { } old && old.Version != LatestVersion && ReadsAs(old, value))
        {
            return null;
        }

        return Convert(value, replaced, groupVersion, origins);
    }

    /// <summary>Serializes an object like <see cref="Write"/>, even if the replaced row cannot be read or converted.</summary>
    public RowValue? Replace(object value, RowValue replaced, int groupVersion, RowMatcher? origins)
    {
        // The handler has not read the replaced row, so that cannot be what the object was copied from.
        if (origins is not null)
        {
            Codec.RequireNoCopy(value, stored: [], origins);
        }

        try
        {
            return Write(value, replaced, groupVersion, origins);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            if (CanConvert(replaced, groupVersion))
            {
                throw;
            }

            return Write(value, replaced: null, groupVersion, origins);
        }
    }

    /// <summary>Returns an equal object whose use cannot change the original; null if a row is known to hold it.</summary>
    public object? CopyIfChanged(object value, RowValue row)
    {
        if (!Codec.MayChangeWhenRead)
        {
            return value;
        }

        var json = Codec.WriteUnverified(value);
        return row.Version == LatestVersion && row.Json.Span.SequenceEqual(json) ? null : Codec.Read(json);
    }

    /// <summary>Serializes an object like <see cref="Write"/>, and faster if <see cref="RowCodec.TryUpdate"/> can.</summary>
    public RowValue? Update(object value, object? original, RowValue? replaced, int groupVersion, RowMatcher? origins) =>
        origins is null && original is not null && replaced is { } old && old.Version == LatestVersion
        && Codec.TryUpdate(value, original, old.Json.Span, old.WasReadDirectly) is { } json
            ? new RowValue(LatestVersion, [], json)
            : Write(value, replaced, groupVersion, origins);

    /// <summary>Serializes an object like <see cref="Write"/>, but also an unchanged one whose migration is due.</summary>
    public RowValue? Convert(object value, RowValue? replaced, int groupVersion, RowMatcher? origins = null)
    {
        var stage = Math.Max(StageAt(groupVersion), replaced is null ? 0 : StageOf(replaced.Value));
        var stored = value;
        for (var undone = _migrations.Count - 1; undone >= stage; undone--)
        {
            stored = _migrations[undone].Down(stored) ?? throw ReturnedNull(undone);
        }

        var json = Serialize(stored, stage, replaced, origins);
        if (json is not null && origins is not null)
        {
            var predecessor = replaced is { } old && StageOf(old) == stage ? Complete(old) : default;
            CodecAt(stage).RequireNoCopy(stored, predecessor.Span, origins);
        }

        RowValue? row = json is null ? null : new RowValue(VersionOf(stage), [], json);
        if (stage < _migrations.Count
            && JsonDifference.Find(Codec.Type, Codec.Write(value), Codec.Write(Read((row ?? replaced)!.Value))) is { } lost)
        {
            throw new CommandRefusedException(new CommandNotSupported(
                $"a row of {owner} cannot be stored until migration {_migrations[stage].Version} has begun, because converting "
                + $"it down and up again changes '{lost}'; upgrade all servers, check their readiness, and raise "
                + "raft.state-machine.max-version if set"));
        }

        return row;
    }

    /// <summary>Returns the name of a property of a row that holds data, and that this release lacks; null if none.</summary>
    public string? FindUnknown(RowValue row) => row.WasReadDirectly ? null : CodecOf(row).FindUnknown(Complete(row).Span);

    public RowCodec CodecOf(RowValue row) => CodecAt(StageOf(row));

    /// <summary>Returns whether another table's stored rows mean the same here.</summary>
    public bool StoresLike(RowType other) => other == this || (other.Type == type && other.LatestVersion + LatestVersion == 0);

    /// <summary>Converts a row, unless the function has forgotten a part of it. Once stored, that could not be undone.</summary>
    private object ConvertUp(object old, int stage)
    {
        var migration = _migrations[stage];
        var before = migration.IsLossy ? null : CodecAt(stage).WriteUnverified(old);
        var converted = migration.Up(old) ?? throw ReturnedNull(stage);
        if (before is null)
        {
            return converted;
        }

        var restored = migration.Down(converted) ?? throw ReturnedNull(stage);
        if (JsonDifference.Find(CodecAt(stage).Type, before, CodecAt(stage).WriteUnverified(restored)) is { } lost)
        {
            throw new NotSupportedException(
                $"migration {migration.Version} would lose '{lost}', which differs after converting the row up and down again; "
                + "copy it in both functions, or pass lossy: true. The stored row is unchanged");
        }

        return converted;
    }

    private byte[]? Serialize(object value, int stage, RowValue? replaced, RowMatcher? origins)
    {
        if (replaced is not { } old)
        {
            return CodecAt(stage).Write(value, origins);
        }

        if (StageOf(old) == stage)
        {
            return CodecAt(stage).Rewrite(value, Complete(old).Span, origins, old.Defaults?.Schemas);
        }

        if (FindUnknown(old) is { } unknown)
        {
            throw new NotSupportedException(
                $"its migration would drop '{unknown}'; add that property to {_migrations[StageOf(old)].OldType.Name}, or name "
                + "it there with [RemovedProperty]");
        }

        return CodecAt(stage).Write(value, origins);
    }

    private bool CanConvert(RowValue row, int groupVersion)
    {
        try
        {
            Convert(Read(row), row, groupVersion);
            return true;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return false;
        }
    }

    private bool ReadsAs(RowValue row, object value) => Codec.Rewrite(value, Codec.Write(Read(row))) is null;

    public RowCodec CodecAt(int stage) =>
        stage == _migrations.Count ? Codec : _migrations[stage].OldCodec ??= codecOf(_migrations[stage].OldType);

    public int VersionOf(int stage) => stage == 0 ? 0 : _migrations[stage - 1].Version;

    private int StageAt(int version)
    {
        var stage = 0;
        while (stage < _migrations.Count && _migrations[stage].Version <= version)
        {
            stage++;
        }

        return stage;
    }

    private int StageOf(RowValue row) => GetWrittenVersion(row.Version) == row.Version
        ? StageAt(row.Version)
        : throw new NotSupportedException(
            $"it has passed migration {row.Version}, which this release lacks for {owner}; run a release that declares it");

    private InvalidOperationException ReturnedNull(int stage) =>
        new($"migration {_migrations[stage].Version} returned null; return a row, and remove unwanted ones with a command");
}
