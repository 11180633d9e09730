using System.Text;
using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary><c>POST /kv</c> applies several operations atomically, if all their conditions hold.</summary>
internal static class TransactionEndpoint
{
    public static async Task CommitAsync(KeyRequest request)
    {
        request.AllowOnly();
        request.RefuseConditionHeaders();
        var commands = await KeyBatchReader.ReadAsync<Operation>(request, "operation", ToCommand);
        if (commands is [])
        {
            throw KeyRequest.Invalid("the transaction is empty; give at least one operation");
        }

        if ((FindRepeatedKey(commands) ?? await request.Group.FindInvalidAsync(commands, request.Context.RequestAborted))
            is { } invalid)
        {
            throw KeyRequest.Invalid($"operation {invalid.Position} (counted from 0) is invalid: {invalid.Reason}");
        }

        var (result, term) = await request.WriteAsync(PermanentPuts.CreateTransaction(commands));
        if (result.Kind == KeyValueResultKind.ConditionFailed)
        {
            throw new RequestRefusedException(
                StatusCodes.Status412PreconditionFailed,
                "a condition failed, or a key to renew or keep is gone, so nothing was changed; read the keys again");
        }

        request.Context.Response.Headers[KeyHeaders.Revision] = KeyRequest.Text(result.Version);
        await request.RespondAsync(new KeyWritten(result.Version, term));
    }

    private static (int Position, string Reason)? FindRepeatedKey(List<KeyValueCommand> commands)
    {
        var keys = new SortedSet<KeyValueEntry>(KeyOrder.Instance);
        var position = commands.FindIndex(command => !keys.Add(KeyValueEntry.Probe(command.Key)));
        return position < 0 ? null : (position, "an earlier operation has the same key; give each key once, with its condition");
    }

    private static KeyValueCommand ToCommand(Operation operation, byte[] key)
    {
        var condition = ReadCondition(operation);
        var timeToLive = operation.ReadTimeToLive();
        var hasValue = operation.Value is not null || operation.Base64 is not null;
        return operation.Op switch
        {
            _ when operation.Version is not null => throw new JsonException("'version' is no condition; use 'ifVersion'"),
            _ when operation.PlainKey is not null => throw new JsonException("only a list has 'plainKey'; use 'key'"),
            _ when operation.ExpiresAt is not null => throw new JsonException("only an import takes 'expiresAt'; use 'ttlMs'"),
            "put" when timeToLive == 0 && operation.Ttl is KeyLine.Keep =>
                KeyValueCommand.Put(key, operation.ReadValue(), condition) with { TimeToLive = KeyValueCommand.KeepTimeToLive },
            "put" when timeToLive == 0 && operation.Ttl is KeyLine.Permanent =>
                KeyValueCommand.Put(key, operation.ReadValue(), condition) with { IsPermanent = true },
            _ when operation.Ttl is not null =>
                throw new JsonException("'ttl' must be keep or permanent, and is only for a 'put' without 'ttlMs'"),
            "put" => KeyValueCommand.Put(key, operation.ReadValue(), condition) with { TimeToLive = timeToLive },
            "delete" when !hasValue && timeToLive == 0 => KeyValueCommand.Delete(key, condition),
            "delete" => throw new JsonException("'delete' takes neither a value nor 'ttlMs'; to compare, use 'ifValue'"),
            "renew" when !hasValue && timeToLive > 0 => KeyValueCommand.Renew(key, timeToLive, condition),
            "renew" => throw new JsonException("'renew' needs 'ttlMs', and takes no value"),
            "check" when !hasValue && timeToLive == 0 && condition.Kind != ConditionKind.None =>
                KeyValueCommand.Check(key, condition),
            "check" => throw new JsonException("'check' takes only a key, and 'ifVersion', 'ifExists' or 'ifValue'"),
            _ => throw new JsonException("'op' must be put, delete, renew or check"),
        };
    }

    private static KeyValueCondition ReadCondition(Operation operation) =>
        (operation.IfVersion, operation.IfExists, operation.IfValue) switch
        {
            ( < 0, _, _) => throw new JsonException("'ifVersion' is negative; give a version, or 0 if the key must not exist"),
            (var version, null, null) => KeyValueCondition.Of(version),
            (null, { } exists, null) => exists ? KeyValueCondition.Present : KeyValueCondition.Absent,
            (null, null, { } value) => Encoding.UTF8.GetByteCount(value) <= KeyValueLimits.MaxExpectedValueBytes
                ? KeyValueCondition.ValueIs(Encoding.UTF8.GetBytes(value))
                : throw new JsonException($"'ifValue' exceeds {KeyValueLimits.MaxExpectedValueBytes} bytes; use 'ifVersion'"),
            _ => throw new JsonException("give only one of 'ifVersion', 'ifExists' and 'ifValue'"),
        };

    /// <summary>An element of the request's body.</summary>
    internal sealed record Operation : KeyLine
    {
        public string? Op { get; init; }

        public string? Ttl { get; init; }

        public long? IfVersion { get; init; }

        public bool? IfExists { get; init; }

        public string? IfValue { get; init; }
    }
}
