using System.Runtime.CompilerServices;

namespace Raft;

/// <summary>The requests of <see cref="IRaftGroup"/> with a cancellation token and the default timeout.</summary>
public static class RaftGroupExtensions
{
    /// <inheritdoc cref="IRaftGroup.ApplyAsync{TResult}(IRaftCommand{TResult}, TimeSpan?, CancellationToken)"/>
    public static Task<TResult> ApplyAsync<TResult>(
        this IRaftGroup group, IRaftCommand<TResult> command, CancellationToken cancellationToken) =>
        group.ApplyAsync(command, timeout: null, cancellationToken);

    /// <inheritdoc cref="IRaftGroup.ApplyAsync(IRaftCommand, TimeSpan?, CancellationToken)"/>
    public static Task ApplyAsync(
        this IRaftGroup group, IRaftCommand command, CancellationToken cancellationToken) =>
        group.ApplyAsync(command, timeout: null, cancellationToken);

    /// <inheritdoc cref="IRaftGroup.ApplyAsync{TResult}(IRaftCommand{TResult}, string, TimeSpan?, CancellationToken)"/>
    public static Task<TResult> ApplyAsync<TResult>(
        this IRaftGroup group, IRaftCommand<TResult> command, string? idempotencyKey, CancellationToken cancellationToken) =>
        group.ApplyAsync(command, idempotencyKey, timeout: null, cancellationToken);

    /// <inheritdoc cref="IRaftGroup.ApplyAsync(IRaftCommand, string, TimeSpan?, CancellationToken)"/>
    public static Task ApplyAsync(
        this IRaftGroup group, IRaftCommand command, string? idempotencyKey, CancellationToken cancellationToken) =>
        group.ApplyAsync(command, idempotencyKey, timeout: null, cancellationToken);

    /// <inheritdoc cref="IRaftGroup.ReadAsync"/>
    public static Task<TResult> ReadAsync<TResult>(
        this IRaftGroup group, IRaftQuery<TResult> query, CancellationToken cancellationToken) =>
        group.ReadAsync(query, ReadConsistency.Linearizable, timeout: null, cancellationToken);

    /// <inheritdoc cref="RaftClient.ApplyAsync(object, TimeSpan?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<Applied> ApplyAsync(this RaftClient client, object command, CancellationToken cancellationToken) =>
        client.ApplyAsync(command, timeout: null, cancellationToken);
}
