namespace Raft.Actors.Client;

/// <summary>
/// When something is to be done about each request: one timer serves them all. Nearly all are answered before that, so they are
/// put in order only when the timer fires.
/// </summary>
internal sealed class CallTimes
{
    private readonly Dictionary<long, ClientCall> _calls = [];

    /// <summary>All requests: each has a deadline at least.</summary>
    public IReadOnlyCollection<ClientCall> All => _calls.Values;

    /// <summary>Looks for the earliest time; <see cref="TimeSpan.MaxValue"/> if there is none.</summary>
    public TimeSpan FindNext() => _calls.Count == 0 ? TimeSpan.MaxValue : _calls.Values.Min(static call => call.DueAt);

    /// <summary>A request is due at another time than before, or at its deadline if that is earlier.</summary>
    public void Set(ClientCall call, TimeSpan at)
    {
        call.DueAt = at < call.Deadline ? at : call.Deadline;
        _calls[call.Number] = call;
    }

    public void Remove(ClientCall call) => _calls.Remove(call.Number);

    /// <summary>The requests that are due, the earliest first. One that is removed or put off meanwhile is left out.</summary>
    public IEnumerable<ClientCall> Due(TimeSpan now) => _calls.Values
        .Where(call => call.DueAt <= now)
        .OrderBy(static call => (call.DueAt, call.Number))
        .ToArray()
        .Where(call => call.DueAt <= now && _calls.ContainsKey(call.Number));
}
