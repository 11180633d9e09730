using System.Data;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Transactions;

/// <summary>Writes an operator's rows, once the leader's types have shown that they read them as they are given.</summary>
internal sealed class RowImport(OpenTransaction open) : LibraryCommand(open)
{
    private RowEditOptions _options;

    public override WriteKind Kind => _options.HasFlag(RowEditOptions.DryRun) ? WriteKind.DryRun : WriteKind.Data;

    public override object? Run()
    {
        (var edits, _options) = RowEditFormat.Read(Input.Command.Bytes);

        // The objects that OnEpochStarted has used would otherwise be saved over the edits.
        Machine.RunDueEpoch(Transaction, Input);
        Machine.Schema.Save(Transaction);
        Transaction.Root = null;
        return Array.ConvertAll(edits, edit => (byte)(edit.Table == RowKeys.RootTable ? EditRoot(edit) : EditTable(edit)));
    }

    // A bad line is no failure of the application. A duplicate differs, because only several lines together may cause it.
    public override Evaluation Fail(Exception cause, bool wasRun) => cause is CommandRefusedException or ConstraintException
        ? base.Fail(cause, wasRun)
        : new RefusedEvaluation(new InvalidRequest(Describe(cause).Reason));

    private static RowEditOutcome Judge(RowEdit edit, RowValue? present, RowValue? next)
    {
        // This comes before the condition, so that an interrupted import can be repeated.
        if (present?.Version == next?.Version && AreIdentical(present?.Json ?? default, next?.Json ?? default))
        {
            return RowEditOutcome.Unchanged;
        }

        // The line was converted, but the backfill may not have reached its row.
        if (present is { } row && row.Version == edit.Version && AreIdentical(row.Json, edit.Json))
        {
            return RowEditOutcome.Unchanged;
        }

        var isExpected = edit.Expected?.SequenceEqual(RowEdit.Hash((present?.Json ?? default).Span)) ?? true;
        return isExpected ? RowEditOutcome.Written : RowEditOutcome.Conflict;
    }

    // The order of a dictionary and the scale of a decimal are data too, so only the escapes may differ.
    // A JsonElement that a handler has stored may repeat a property.
    private static bool AreIdentical(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> given) =>
        stored.Span.SequenceEqual(given.Span)
        || (!stored.IsEmpty && !given.IsEmpty
            && DataFormat.Minify(stored.Span, allowDuplicates: true).SequenceEqual(DataFormat.Minify(given.Span)));

    private RowEditOutcome EditRoot(RowEdit edit)
    {
        var type = Machine.Schema.Root ?? throw NoTable(edit);
        if (edit.Json.IsEmpty || edit.Key.Length > 0)
        {
            throw new NotSupportedException($"{RowKeys.RootTable} is one row with an empty key, and cannot be deleted");
        }

        var next = Convert(type, edit);
        var outcome = Judge(edit, StateSchema.FindRoot(Transaction), next);
        if (outcome == RowEditOutcome.Written)
        {
            RequireKnownProperties(type, next);
            Machine.Schema.ImportRoot(Transaction, next);
        }

        return outcome;
    }

    private RowEditOutcome EditTable(RowEdit edit)
    {
        var definition = Machine.Schema.Tables.Find(table => table.Name == edit.Table) ?? throw NoTable(edit);
        var table = Transaction.Open(definition);
        byte[] key = [.. definition.Prefix, .. KeyText.Parse(definition.KeyType, edit.Key)];
        RowValue? next = edit.Json.IsEmpty ? null : Convert(definition.Rows, edit);
        var outcome = Judge(edit, table.FindSaved(key), next);
        if (outcome == RowEditOutcome.Written && next is { } row)
        {
            RequireKnownProperties(definition.Rows, row);
            table.Import(key, row);
        }
        else if (outcome == RowEditOutcome.Written)
        {
            table.Remove(key);
        }

        return outcome;
    }

    /// <summary>Returns the row to store, in the version in which the group writes rows now.</summary>
    private RowValue Convert(RowType type, RowEdit edit)
    {
        // A migration may change only the meaning of a value, as from euros to cents, so the JSON does not show its version.
        if (edit.Version is null && type.LatestVersion > 0)
        {
            throw new NotSupportedException(
                $"'{edit.Table}' has a migration, so the value needs a version (--row-version, or \"version\" in a line): the "
                + $"one that its history or export shows, or {type.LatestVersion} for the latest type");
        }

        var given = new RowValue(edit.Version ?? 0, [], edit.Json);
        var codec = type.CodecOf(given);
        var decoded = codec.ReadInput(edit.Json.Span);
        var rewritten = codec.Write(decoded);
        var unknown = type.FindUnknown(given);
        if (given.Version != type.GetWrittenVersion(Transaction.Level.Version))
        {
            return unknown is null
                ? type.Convert(type.Read(given), replaced: null, Transaction.Level.Version)!.Value
                : throw new NotSupportedException($"the row's migration would drop '{unknown}'; correct or remove that property");
        }

        // An exported row stays as it was, even if it lacks newer properties. One that was typed gets the serializer's form.
        var keepsForm = unknown is not null || (edit.Version is not null && !AreIdentical(rewritten, edit.Json));
        if (keepsForm && !codec.Write(codec.Read(edit.Json.Span)).SequenceEqual(rewritten))
        {
            throw new NotSupportedException("the value lacks a property whose default differs each time it is read; add it");
        }

        return keepsForm ? given : given with { Json = rewritten };
    }

    private void RequireKnownProperties(RowType type, RowValue row)
    {
        if (!_options.HasFlag(RowEditOptions.KeepUnknown) && type.FindUnknown(row) is { } unknown)
        {
            throw new NotSupportedException(
                $"the leader's release has no '{unknown}'; correct the name and its case, or pass --keep-unknown if another "
                + "release wrote it");
        }
    }

    private NotSupportedException NoTable(RowEdit edit) => new(
        $"the leader's release has no table '{edit.Table}', only "
        + string.Join(", ", Machine.Schema.Tables.Select(static table => table.Name).DefaultIfEmpty(RowKeys.RootTable)));
}
