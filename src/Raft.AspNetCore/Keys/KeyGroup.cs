using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Hosting.Dictionaries;

namespace Raft.AspNetCore.Keys;

/// <summary>A group that holds keys, as the HTTP endpoints reach it.</summary>
internal abstract class KeyGroup(string group, EndpointSettings settings)
{
    public string Group => group;

    public EndpointSettings Settings => settings;

    public ReadConcurrencyLimiter ReadLimiter { get; } = new();

    /// <summary>The endpoint of the group's changes; null if this process has no server of the group.</summary>
    public WatchEndpoint? Watch { get; init; }

    /// <summary>The dictionaries that the application has added; null for a group of Raft.Host, which takes any key.</summary>
    public virtual IReadOnlyList<DictionaryDefinition>? Dictionaries => null;

    public abstract Task<GatewayResponse> ReadAsync(HttpContext context, Read read, Deadline deadline);

    public abstract Task<GatewayResponse> ApplyAsync(HttpContext context, Apply apply, Deadline deadline);

    /// <summary>Applies the only command of a request, in the client's session if it has one.</summary>
    public virtual Task<GatewayResponse> WriteAsync(HttpContext context, Apply apply, Deadline deadline) =>
        ApplyAsync(context, apply, deadline);

    /// <summary>Returns the numbers that an increment may store in a key.</summary>
    public virtual (long Min, long Max) RangeOf(ReadOnlySpan<byte> key) => (long.MinValue, long.MaxValue);

    /// <summary>Returns the first of the commands whose key or value the application could not use; null if none.</summary>
    /// <exception cref="RaftRequestException">The check needs the stored keys, and failed to read them.</exception>
    public virtual ValueTask<(int Position, string Reason)?> FindInvalidAsync(
        IReadOnlyList<KeyValueCommand> commands, CancellationToken cancellationToken) => default;
}
