using Microsoft.Extensions.DependencyInjection;

namespace Raft.Hosting;

/// <summary>A typed wrapper of the <see cref="RaftClient"/> that is registered under the same service key.</summary>
internal sealed class NamedRaftGroup<TCommand, TResult>([ServiceKey] string group, IServiceProvider provider)
    : IRaftGroup<TCommand, TResult>
    where TCommand : notnull
{
    private readonly RaftGroup<TCommand, TResult> _group = new(provider.GetRequiredKeyedService<RaftClient>(group));

    /// <inheritdoc />
    public Task<TResult> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        _group.ApplyAsync(command, timeout, cancellationToken);

    /// <inheritdoc />
    public Task<TQueryResult> ReadAsync<TQueryResult>(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        _group.ReadAsync<TQueryResult>(query, consistency, timeout, cancellationToken);
}
