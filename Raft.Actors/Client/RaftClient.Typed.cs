using System.Runtime.CompilerServices;
using Raft.Actors.Client;

namespace Raft;

/// <summary>The requests to a <c>TypedStateMachine</c>.</summary>
public sealed partial class RaftClient : IRaftGroup
{
    /// <inheritdoc />
    public async Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var applied = await ApplyAsync((object)command, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done);
    }

    Task IRaftGroup.ApplyAsync(IRaftCommand command, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ApplyAsync(command, timeout, cancellationToken);

    /// <inheritdoc />
    [OverloadResolutionPriority(-1)]
    public async Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command,
        string? idempotencyKey,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var request = new Apply(command) { IdempotencyKey = idempotencyKey };
        var applied = await RequestAsync<Applied>(request, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done);
    }

    /// <inheritdoc />
    [OverloadResolutionPriority(-1)]
    public Task ApplyAsync(
        IRaftCommand command, string? idempotencyKey, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestAsync<Applied>(new Apply(command) { IdempotencyKey = idempotencyKey }, timeout, cancellationToken);

    /// <inheritdoc />
    public async Task<TResult> ReadAsync<TResult>(
        IRaftQuery<TResult> query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var read = await ReadAsync((object)query, consistency, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone);
    }

    /// <inheritdoc />
    public async Task<(TResult Result, long Revision)> ReadWithRevisionAsync<TResult>(
        IRaftQuery<TResult> query, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var read = await RequestAsync<ReadResult>(new Read(query), timeout, cancellationToken).ConfigureAwait(false);
        return (TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone), read.Revision);
    }
}
