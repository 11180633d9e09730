namespace Raft.Actors.Client;

/// <summary>
/// Tracks when each pending call is next due for a retry or a timeout, so that one timer serves all calls. Most calls
/// complete before they are due, so they are sorted only when the timer fires.
/// </summary>
internal sealed class CallSchedule
{
    private readonly Dictionary<long, ClientCall> _calls = [];

    /// <summary>All pending calls.</summary>
    public IReadOnlyCollection<ClientCall> All => _calls.Values;

    /// <summary>Returns the earliest due time, or <see cref="TimeSpan.MaxValue"/> if no call is pending.</summary>
    public TimeSpan FindNext() => _calls.Count == 0 ? TimeSpan.MaxValue : _calls.Values.Min(static call => call.DueAt);

    /// <summary>Sets a call's due time, capped at its deadline.</summary>
    public void Set(ClientCall call, TimeSpan at)
    {
        call.DueAt = at < call.Deadline ? at : call.Deadline;
        _calls[call.Number] = call;
    }

    public void Remove(ClientCall call) => _calls.Remove(call.Number);

    /// <summary>
    /// Returns the calls that are due, earliest first. Skips calls that are removed or rescheduled during the enumeration.
    /// </summary>
    public IEnumerable<ClientCall> Due(TimeSpan now) => _calls.Values
        .Where(call => call.DueAt <= now)
        .OrderBy(static call => (call.DueAt, call.Number))
        .ToArray()
        .Where(call => call.DueAt <= now && _calls.ContainsKey(call.Number));
}
