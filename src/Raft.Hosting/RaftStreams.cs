using Akka;
using Akka.Streams.Dsl;
using Raft.Actors.Client;

namespace Raft;

/// <summary>Connects a group to Akka.Streams (docs/reference/watches.md).</summary>
public static class RaftStreams
{
    private const int DefaultParallelism = 64;

    /// <summary>Creates a source of the committed changes of a table's rows, in order and without gaps.</summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="group">The group's client.</param>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="after">
    /// A revision from <see cref="IRaftGroup.ReadWithRevisionAsync"/> or <see cref="Change{TKey, TRow}.ResumeAfter"/>. By default
    /// the watch begins shortly after the stream has started.
    /// </param>
    /// <returns>
    /// A source that reads only on demand, and never completes. It fails with the exceptions of
    /// <see cref="ITableWatcher.WatchAsync"/>, for example if the servers no longer have the changes that a slow stream needs.
    /// </returns>
    public static Source<Change<TKey, TRow>, NotUsed> WatchSource<TKey, TRow>(
        this IRaftGroup group, string table, long? after = null)
    {
        ArgumentNullException.ThrowIfNull(group);
        return Source.From(() => group.WatchAsync<TKey, TRow>(table, after));
    }

    /// <summary>Creates a source of a table's rows: first as they are, and then after each command that changes them.</summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="group">The group's client.</param>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="range">Narrows the keys, as in <c>rows => rows.Prefix(customer)</c>. The default is all rows.</param>
    /// <returns>
    /// A source that reads only on demand, and never completes. It fails with the exceptions of
    /// <see cref="ITableWatcher.FollowAsync"/>.
    /// </returns>
    public static Source<TableUpdate<TKey, TRow>, NotUsed> FollowSource<TKey, TRow>(
        this IRaftGroup group, string table, Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null)
        where TKey : notnull
        where TRow : notnull
    {
        ArgumentNullException.ThrowIfNull(group);
        return Source.From(() => group.FollowAsync(table, range));
    }

    /// <summary>
    /// Creates a flow that replicates commands in their order, and emits each with its result in the same order. Under
    /// overload it slows down: a command times out only if the client has applied no other for a whole timeout.
    /// </summary>
    /// <typeparam name="TCommand">The commands' type.</typeparam>
    /// <typeparam name="TResult">The type of their results.</typeparam>
    /// <param name="group">The group's client.</param>
    /// <param name="parallelism">The number of commands in flight at which the flow applies backpressure; 64 by default.</param>
    /// <param name="idempotencyKey">
    /// Returns a command's <see cref="Apply.IdempotencyKey"/>, with which a restarted stream may send it again. The default is
    /// none.
    /// </param>
    /// <returns>
    /// The flow. If a command fails, the flow emits all earlier results, and then fails with the
    /// <see cref="RaftRequestException"/>. The later commands that were already in flight may still be applied. To skip a failed
    /// command instead, give the flow a supervision strategy that resumes.
    /// </returns>
    /// <exception cref="ArgumentOutOfRangeException">The parallelism is not positive.</exception>
    public static Flow<TCommand, (TCommand Command, TResult Result), NotUsed> ApplyFlow<TCommand, TResult>(
        this IRaftGroup group, int parallelism = DefaultParallelism, Func<TCommand, string?>? idempotencyKey = null)
        where TCommand : IRaftCommand<TResult>
    {
        ArgumentNullException.ThrowIfNull(group);
        return InOrder<TCommand, (TCommand, TResult)>(parallelism, async command =>
        {
            var key = idempotencyKey?.Invoke(command);
            if (group is not RaftClient client)
            {
                return (command, await group.ApplyAsync(command, key).ConfigureAwait(false));
            }

            var applied = await ApplyOrWaitAsync(client, command, key).ConfigureAwait(false);
            return (command, TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done));
        });
    }

    /// <summary>Creates a flow that replicates commands without a result in their order, and emits each once applied.</summary>
    /// <inheritdoc cref="ApplyFlow{TCommand, TResult}" path="/typeparam[@name='TCommand']|/param|/returns|/exception"/>
    public static Flow<TCommand, TCommand, NotUsed> ApplyFlow<TCommand>(
        this IRaftGroup group, int parallelism = DefaultParallelism, Func<TCommand, string?>? idempotencyKey = null)
        where TCommand : IRaftCommand
    {
        ArgumentNullException.ThrowIfNull(group);
        return InOrder<TCommand, TCommand>(parallelism, async command =>
        {
            var key = idempotencyKey?.Invoke(command);
            var call = group is RaftClient client ? ApplyOrWaitAsync(client, command, key) : group.ApplyAsync(command, key);
            await call.ConfigureAwait(false);
            return command;
        });
    }

    private static Task<Applied> ApplyOrWaitAsync(RaftClient client, object command, string? idempotencyKey) =>
        client.ApplyWithPolicyAsync(new Apply(command) { IdempotencyKey = idempotencyKey }, OverloadPolicy.Wait, default);

    /// <summary>
    /// Runs the calls concurrently, and reports their results and failures in order. <c>SelectAsync</c> alone fails as soon as
    /// any call does, and so would drop the results of earlier commands that were applied.
    /// </summary>
    private static Flow<TIn, TOut, NotUsed> InOrder<TIn, TOut>(int parallelism, Func<TIn, Task<TOut>> call)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(parallelism);
        return Flow.Create<TIn>()
            .SelectAsync(parallelism, element => Task.WhenAny(call(element)))
            .Select(static completed => completed.GetAwaiter().GetResult());
    }
}
