using Raft.Actors.Api.Json;
using Raft.Settings;

namespace Raft.Actors.StateMachine.Applying;

/// <summary>
/// Takes and discards snapshots between commands, so that a state that <see cref="JsonSnapshot"/> cannot store is found long
/// before a snapshot is due. The decisions depend only on counts, so a simulation stays deterministic.
/// </summary>
internal sealed class StateVerifier(StateVerification mode)
{
    // A larger state is verified less often, so that the average cost per command stays bounded.
    private const int BytesPerCommand = 64 * 1024;

    private const int LastEarlyIndex = 1024;
    private const int MaxEarlyBytes = 1024 * 1024;

    private long _commands;
    private long _dueAt = mode == StateVerification.Off ? long.MaxValue : 1;

    /// <summary>Counts applied commands, and returns whether to call <see cref="Verify"/>.</summary>
    /// <param name="commands">The number of commands.</param>
    /// <param name="lastIndex">The index of the last of them.</param>
    public bool IsDueAfter(int commands, long lastIndex)
    {
        _commands += commands;
        return commands > 0 && _commands >= _dueAt && (mode == StateVerification.Always || lastIndex <= LastEarlyIndex);
    }

    /// <summary>Returns why the state cannot be stored, or null.</summary>
    /// <exception cref="Exception">The snapshot failed for another reason. No verification is due after that.</exception>
    public RoundTripException? Verify(IStateMachine machine)
    {
        _dueAt = long.MaxValue;
        var bytes = 0L;
        RoundTripException? refusal = null;
        try
        {
            var captures = JsonSnapshot.CapturesOnThisThread;
            using var snapshot = machine.TakeSnapshot();
            foreach (var block in snapshot.Blocks())
            {
                bytes += block.Length;
                if (mode == StateVerification.Early && bytes > MaxEarlyBytes)
                {
                    return null;
                }
            }

            // Other state machines have nothing to verify, and may not expect two open snapshots. A canonical snapshot may be
            // a wrapper that is still empty.
            if (snapshot is not ICanonicalSnapshot && JsonSnapshot.CapturesOnThisThread == captures)
            {
                return null;
            }
        }
        catch (Exception failure) when (RoundTripException.FindIn(failure) is { } found)
        {
            refusal = found;
        }

        _dueAt = mode == StateVerification.Early ? 2 * _commands : _commands + 1 + (bytes / BytesPerCommand);
        return refusal;
    }
}
