using Raft.Actors.Api.Json;
using Raft.Actors.StateMachine.Hashing;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>
/// Finds a query that changes the state, in development and tests. A query runs on one server, so its change would let that
/// replica diverge.
/// </summary>
internal sealed class QueryVerifier
{
    // A larger state is verified less often, so that the average cost per query stays bounded.
    private const int BytesPerQuery = 64 * 1024;

    private long _queriesToSkip;

    /// <summary>Runs a query's handler, and undoes any change that it has made to the state.</summary>
    /// <exception cref="QueryChangedStateException">The handler has changed the state.</exception>
    public object? Run(TypedStateMachine machine, Func<object, object?> handler, object query)
    {
        if (_queriesToSkip > 0)
        {
            _queriesToSkip--;
            return handler(query);
        }

        if (TryCapture(machine) is not { } before)
        {
            return handler(query);
        }

        _queriesToSkip = before.Blocks.Sum(static block => (long)block.Length) / BytesPerQuery;
        object? result;
        try
        {
            result = handler(query);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            RequireUnchanged(machine, before, query, cause);
            throw;
        }

        RequireUnchanged(machine, before, query, cause: null);
        return result;
    }

    private static Capture? TryCapture(TypedStateMachine machine)
    {
        try
        {
            using var snapshot = machine.TakeStateSnapshot();
            var blocks = snapshot.Blocks().Select(static block => block.ToArray());
            return new Capture([.. blocks], StateHasher.HashOf(snapshot));
        }
        catch (Exception failure) when (RoundTripException.FindIn(failure) is not null)
        {
            // StateVerifier reports a state that cannot be stored. It must remain readable meanwhile.
            return null;
        }
    }

    private static void RequireUnchanged(TypedStateMachine machine, Capture before, object query, Exception? cause)
    {
        if (TryCapture(machine)?.Hash == before.Hash)
        {
            return;
        }

        using var restore = machine.BeginStateRestore();
        foreach (var block in before.Blocks)
        {
            restore.Add(block);
        }

        restore.Complete();
        throw new QueryChangedStateException(
            $"the handler of the query {query.GetType().Name} has changed the state of {machine.GetType().Name}. A query runs on "
            + "only one server, so the change was undone. Make the change in a command, or let the query work on a copy.",
            cause);
    }

    private sealed record Capture(ImmutableArray<byte[]> Blocks, string Hash);
}

/// <summary>The handler of a query has changed the state.</summary>
internal sealed class QueryChangedStateException(string message, Exception? cause) : InvalidOperationException(message, cause);
