using System.Text;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// Finds out whether a dictionary has keys in another group than the one that this release declares, where no read would find
/// them. Once it has found none, requests no longer wait for it. Thread-safe.
/// </summary>
/// <param name="name">The dictionary's name.</param>
/// <param name="own">The client of the dictionary's group.</param>
/// <param name="others">The clients of the process's other groups of dictionaries.</param>
/// <param name="isNew">Returns whether a group has yet to serve, as in the rolling deploy that adds it.</param>
internal sealed class DictionaryLocation(string name, RaftClient own, RaftClient[] others, Func<RaftClient, Task<bool>> isNew)
{
    // A restore, or a process of the previous release, may put keys into the former group at any time.
    private const long RecheckMilliseconds = 5000;

    private static readonly TimeSpan FirstAttemptTimeout = TimeSpan.FromSeconds(2);

    private readonly byte[] _query = KeyValueQuery.List(Encoding.UTF8.GetBytes($"{name}/"), after: default, limit: 1).Encode();
    private readonly Lock _lock = new();
    private Task<RaftRequestException?>? _check;
    private long _recheckAt;
    private volatile bool _isInPlace;
    private volatile string? _formerGroup;

    /// <summary>The other group in which the last check has found keys; null if there is none.</summary>
    public string? FormerGroup => _formerGroup;

    /// <summary>Completes if the dictionary may be used.</summary>
    /// <exception cref="RaftRequestException">It has keys in another group, or that cannot be ruled out.</exception>
    public async Task RequireAsync(CancellationToken cancellationToken)
    {
        if (await FindRefusalAsync(cancellationToken).ConfigureAwait(false) is { } refusal)
        {
            throw new RaftRequestException(refusal.Failure, refusal.InnerException);
        }
    }

    /// <summary>Returns why the dictionary may not be used; null if it may.</summary>
    public ValueTask<RaftRequestException?> FindRefusalAsync(CancellationToken cancellationToken)
    {
        if (!_isInPlace)
        {
            return new(CheckAsync().WaitAsync(cancellationToken));
        }

        if (Environment.TickCount64 >= Volatile.Read(ref _recheckAt))
        {
            _ = CheckAsync();
        }

        return default;
    }

    /// <summary>Asks the other groups, or joins the check that is running, and returns the refusal or null.</summary>
    public Task<RaftRequestException?> CheckAsync()
    {
        lock (_lock)
        {
            Volatile.Write(ref _recheckAt, Environment.TickCount64 + RecheckMilliseconds);
            return _check is { IsCompleted: false } ? _check : _check = Task.Run(AskAllAsync);
        }
    }

    private async Task<RaftRequestException?> AskAllAsync()
    {
        try
        {
            var found = await Task.WhenAll(others.Select(HasLeftKeysAsync)).ConfigureAwait(false);
            var former = others.Where((_, position) => found[position]).FirstOrDefault()?.Settings.Group;
            _formerGroup = former;
            _isInPlace = former is null;
            return former is null ? null : new RaftRequestException(new InvalidRequest(DescribeMove(former)));
        }
        catch (RaftRequestException failed)
        {
            return failed;
        }
    }

    private async Task<bool> HasLeftKeysAsync(RaftClient other)
    {
        try
        {
            using var timeout = new CancellationTokenSource(FirstAttemptTimeout);
            return await HasKeysAsync(other, ReadConsistency.Linearizable, timeout.Token).ConfigureAwait(false);
        }
        catch (Exception silence) when (silence is RaftRequestException or OperationCanceledException)
        {
            // Another group's outage must not stop a dictionary that has shown no sign of a move.
            var isUnsuspected = _formerGroup != other.Settings.Group && (_isInPlace || await isNew(other).ConfigureAwait(false)
                || await HasKeysAsync(own, ReadConsistency.Stale, CancellationToken.None).ConfigureAwait(false));
            return !isUnsuspected && await RequireResponseAsync(other).ConfigureAwait(false);
        }
    }

    private async Task<bool> RequireResponseAsync(RaftClient other)
    {
        try
        {
            return await HasKeysAsync(other, ReadConsistency.Linearizable, CancellationToken.None).ConfigureAwait(false);
        }
        catch (RaftRequestException failed) when (failed.Failure is not ClientStopped)
        {
            var reason = $"dictionary '{name}' may have keys in group '{other.Settings.Group}', which failed to respond: "
                + failed.Message;
            throw new RaftRequestException(new Unavailable(reason), failed);
        }
    }

    private async Task<bool> HasKeysAsync(RaftClient group, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        var (list, _) = await new KeyValueClient(group)
            .ReadAsync<KeyValueQueryResult.KeyList>(new Read(_query, consistency), cancellationToken).ConfigureAwait(false);
        return !list.Entries.IsEmpty || list.Truncated;
    }

    private string DescribeMove(string former) =>
        $"dictionary '{name}' is declared in group '{own.Settings.Group}', but has keys in group '{former}'. Declare it there "
        + $"again, or move the keys: run 'raftctl kv export --dictionary {name} --group {former} > keys.jsonl', 'raftctl kv "
        + $"import keys.jsonl', and 'raftctl kv delete --all --dictionary {name} --group {former} --yes'. If you have already "
        + "copied them, only delete them";
}
