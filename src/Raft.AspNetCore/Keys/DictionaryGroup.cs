using System.Text;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Hosting.Dictionaries;
using Raft.Messages;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// A group of an application's dictionaries. Requests go through the application's client, so they also work in a process without
/// a server. An operator's write is refused if the application could not read it.
/// </summary>
internal sealed class DictionaryGroup(RaftRuntime runtime, string group, EndpointSettings settings) : KeyGroup(group, settings)
{
    public const string NamingRemedy = "name its dictionary with --dictionary or ?dictionary=, or write DICTIONARY/KEY";

    private readonly RaftClient _client = runtime.GetClient(group);

    public override IReadOnlyList<DictionaryDefinition> Dictionaries { get; } =
        [.. runtime.Builder.Dictionaries.Where(dictionary => dictionary.Group == group)];

    /// <inheritdoc cref="RaftRuntime.LocationOfDictionary"/>
    public DictionaryLocation? LocationOf(string dictionary) => runtime.LocationOfDictionary(dictionary);

    public override async Task<GatewayResponse> ReadAsync(HttpContext context, Read read, Deadline deadline)
    {
        try
        {
            var result = await _client.RequestAsync<ReadResult>(read, null, context.RequestAborted);
            return new GatewayResponse.Completed(result.Revision, 0, RaftGateway.Bytes(result.Result))
            {
                Staleness = result.Staleness,
            };
        }
        catch (RaftRequestException failed)
        {
            return new GatewayResponse.Failed(failed.Failure);
        }
    }

    public override async Task<GatewayResponse> ApplyAsync(HttpContext context, Apply apply, Deadline deadline)
    {
        try
        {
            var applied = await _client.ApplyWithPolicyAsync(apply, OverloadPolicy.Overtake, context.RequestAborted);
            return new GatewayResponse.Completed(applied.Index, applied.Term, RaftGateway.Bytes(applied.Result));
        }
        catch (RaftRequestException failed)
        {
            return new GatewayResponse.Failed(failed.Failure);
        }
    }

    public override (long Min, long Max) RangeOf(ReadOnlySpan<byte> key)
    {
        var name = Encoding.UTF8.GetString(key).Split('/', 2)[0];
        return Type.GetTypeCode(Dictionaries.FirstOrDefault(known => known.Name == name)?.ValueType) switch
        {
            TypeCode.SByte => (sbyte.MinValue, sbyte.MaxValue),
            TypeCode.Byte => (0, byte.MaxValue),
            TypeCode.Int16 => (short.MinValue, short.MaxValue),
            TypeCode.UInt16 => (0, ushort.MaxValue),
            TypeCode.Int32 => (int.MinValue, int.MaxValue),
            TypeCode.UInt32 => (0, uint.MaxValue),
            TypeCode.UInt64 => (0, long.MaxValue),
            _ => base.RangeOf(key),
        };
    }

    public override async ValueTask<(int Position, string Reason)?> FindInvalidAsync(
        IReadOnlyList<KeyValueCommand> commands, CancellationToken cancellationToken)
    {
        var settingKeys = new Dictionary<string, HashSet<string>>();
        foreach (var (position, put) in commands.Index().Where(static command => command.Item.Kind == KeyValueCommandKind.Put))
        {
            var key = Encoding.UTF8.GetString(put.Key.Span);
            if (key.Split('/', 2) is not [{ Length: > 0 } name, _])
            {
                var names = string.Join(", ", Dictionaries.Select(static known => known.Name));
                return (position, $"the key belongs to no dictionary; {NamingRemedy}. Group '{Group}' has {names}");
            }

            if (runtime.Builder.GroupOfDictionary(name) is { } owner && owner != Group)
            {
                return (position, $"dictionary '{name}' is in group '{owner}', so nothing would read the key in group '{Group}'");
            }

            // Another process may have a dictionary that this one lacks, so an unknown name is no error.
            if (Dictionaries.FirstOrDefault(known => known.Name == name)?.FindProblem(put.Key, put.Value) is { } problem)
            {
                return (position, problem);
            }

            if (runtime.Builder.SharedSettingsNames.Contains(name))
            {
                if (!settingKeys.TryGetValue(name, out var keys))
                {
                    settingKeys[name] = keys = await ReadRemainingKeysAsync(name, commands, cancellationToken);
                }

                if (keys.Add(key) && keys.Count(other => other.Equals(key, StringComparison.OrdinalIgnoreCase)) > 1)
                {
                    return (position, "another setting differs from the key only in case, and the configuration would ignore one "
                        + "of them; spell it like that key, or delete that key");
                }
            }
        }

        return null;
    }

    private async Task<HashSet<string>> ReadRemainingKeysAsync(
        string dictionary, IReadOnlyList<KeyValueCommand> commands, CancellationToken cancellationToken)
    {
        var copy = await new KeyValueClient(_client).CopyAsync(Encoding.UTF8.GetBytes($"{dictionary}/"), cancellationToken);
        var deleted = commands.Where(static command => command.Kind == KeyValueCommandKind.Delete)
            .Select(static command => Encoding.UTF8.GetString(command.Key.Span));
        return [.. copy.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Key.Span)).Except(deleted)];
    }
}
