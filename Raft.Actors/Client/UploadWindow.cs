namespace Raft.Actors.Client;

/// <summary>
/// Keeps several steps of an ordered upload in flight. The group ignores a step that overtakes its predecessor, as can happen
/// when the leader changes, so such steps are resent one at a time.
/// </summary>
/// <param name="size">The maximum number of steps in flight.</param>
internal sealed class UploadWindow(int size)
{
    private readonly Queue<(Func<Task<bool>> Send, Task<bool> IsAccepted)> _inFlight = new();

    /// <summary>Sends the next step, and waits until there is room for another.</summary>
    /// <param name="send">Sends the step, and returns whether the group now has everything up to the step's end.</param>
    /// <returns>False if the group did not accept a step although it had all earlier ones.</returns>
    public async Task<bool> SendAsync(Func<Task<bool>> send)
    {
        _inFlight.Enqueue((send, send()));
        if (_inFlight.Count < size)
        {
            return true;
        }

        // After a step was ignored, so were all that follow it, and new ones would be too.
        if (!await _inFlight.Peek().IsAccepted.ConfigureAwait(false))
        {
            return await DrainAsync().ConfigureAwait(false);
        }

        _ = _inFlight.Dequeue();
        return true;
    }

    /// <summary>Waits until the group has accepted every step.</summary>
    /// <returns>False if the group did not accept a step although it had all earlier ones.</returns>
    public async Task<bool> DrainAsync()
    {
        while (_inFlight.TryDequeue(out var step))
        {
            if (!await step.IsAccepted.ConfigureAwait(false) && !await step.Send().ConfigureAwait(false))
            {
                return false;
            }
        }

        return true;
    }
}
