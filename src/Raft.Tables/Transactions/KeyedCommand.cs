using System.Text;
using System.Text.Json.Nodes;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Json;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;

namespace Raft.Tables.Transactions;

/// <summary>
/// Runs a client's command, unless its idempotency key has a result. A repeat is a transaction without writes, so it completes
/// only if the first run, which may still be pending, is applied before it.
/// </summary>
internal sealed class KeyedCommand(OpenTransaction open, string key) : ApplicationCommand(open)
{
    private readonly byte[] _keyHash = IdempotencyRecord.Hash(key);

    public override object? Run()
    {
        var command = Decode();
        var fingerprint = ComputeFingerprint(command.GetType());
        var resultType = HashResultType(command.GetType());
        var rowVersion = FindRowVersion(command.GetType());
        if (IdempotencyRecord.Find(Transaction, _keyHash) is { } first)
        {
            RequireSameCommand(first, fingerprint);
            RequireSameMeaning(first, resultType, rowVersion);
            return first.Result;
        }

        var result = EncodeResult(RunHandler(command));
        var schema = FindSchema(result);
        if (schema is not null)
        {
            StoredSchemas.Store(Transaction, schema);
        }

        var record = new IdempotencyRecord(fingerprint, result, resultType, schema?.Id, rowVersion);
        record.Store(Transaction, _keyHash, Input.Timestamp, Input.LogTime);
        return result;
    }

    private static byte[] HashResultType(Type command)
    {
        var names = Contracts.ResultsOf(command).Select(JsonContract.NameOf).Distinct().Order(StringComparer.Ordinal);
        return IdempotencyRecord.Hash(string.Join(' ', names));
    }

    private CommandFingerprint ComputeFingerprint(Type type)
    {
        var bytes = RequestSchema.RemoveFrom(Input.Command).Bytes.Span;
        if (Input.Command.Format != PayloadFormat.Json)
        {
            return CommandFingerprint.Of(Convert.ToBase64String(bytes));
        }

        var name = TypedPayloads.TypeNameIn(Input.Command);
        var json = bytes[(Encoding.UTF8.GetByteCount(name) + 1)..];
        var contract = JsonContract.Payloads;

        // A converter of a base type writes the command under that type's name, and in a shape of its own.
        if (name != JsonContract.NameOf(type))
        {
            return CommandFingerprint.Of($"{name} {CanonicalJson.Of(json)}");
        }

        var node = new RowNode(JsonNode.Parse(json), contract.ShapeOf(type), contract);
        return new CommandFingerprint(
            IdempotencyRecord.Hash($"{name} {CanonicalJson.Of(node, omitDefaults: false)}"),
            IdempotencyRecord.Hash($"{name} {CanonicalJson.Of(node, omitDefaults: true)}"));
    }

    private TypeSchema? FindSchema(EncodedPayload result) =>
        result.Format == PayloadFormat.Json ? Input.Codec.FindSchema(TypedPayloads.TypeNameIn(result)) : null;

    /// <summary>A migration may change what a row's properties mean, without changing their types.</summary>
    private int FindRowVersion(Type command)
    {
        var migrated = Machine.Schema.RowTypes.Where(static rowType => rowType.LatestVersion > 0);
        var carried = Contracts.ResultsOf(command)
            .Where(TypedPayloads.IsObjectType)
            .Select(JsonContract.Payloads.ShapeOf)
            .SelectMany(static shape => shape.FindNested().Append(shape))
            .Select(static shape => shape.Type)
            .Where(static type => !JsonContract.IsFrameworkType(type));
        return migrated.Where(rowType => carried.Contains(rowType.Type))
            .Select(static rowType => rowType.LatestVersion)
            .DefaultIfEmpty()
            .Max();
    }

    private void RequireSameCommand(IdempotencyRecord first, CommandFingerprint fingerprint)
    {
        if (!first.Fingerprint.Matches(fingerprint))
        {
            var reason = $"the idempotency key was used for another command than this {Name}; use a new key for each request, "
                + "and create IDs and times in the handler, so that a repeat is equal";
            throw new CommandRefusedException(new IdempotencyConflict(reason, RaftOutcome.NotDone));
        }
    }

    private void RequireSameMeaning(IdempotencyRecord first, byte[] resultType, int rowVersion)
    {
        var conflict = first.RowVersion == rowVersion ? FindSchemaConflict(first) : "its rows have another migration";
        conflict ??= first.ResultType.Span.SequenceEqual(resultType) ? null : "the command declares another type of result";
        if (conflict is not null)
        {
            // The first run may still be pending, so this leader cannot promise that it commits.
            var reason = $"{Name} has already run with this idempotency key, so read the state instead of sending it again. This "
                + $"release would misread its result: {conflict}";
            throw new CommandRefusedException(new IdempotencyConflict(reason, RaftOutcome.Unknown));
        }
    }

    private string? FindSchemaConflict(IdempotencyRecord first)
    {
        const string Remedy = "give a command another name when its result changes";
        if (first.SchemaId is not { } id)
        {
            return null;
        }

        return FindSchema(first.Result) switch
        {
            null => $"it lacks the type {TypedPayloads.TypeNameIn(first.Result)}",
            var declared when declared.Id == id => null,
            var declared => SchemaComparison.FindConflict(declared, [SchemaRows.Read(Transaction, id)], SchemaUse.Read, Remedy),
        };
    }
}
