using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// Decides whether the data check keeps this server from becoming ready (docs/guide/releases.md). It does while it runs, and
/// while another member has fewer findings, so a rolling deploy stops at its first server. Some member has the fewest, an
/// admitted release stays admitted, and one that has served is always admitted, so bad data never makes all servers unready.
/// </summary>
internal sealed class ReleaseReadiness
{
    private long _fewestFindings;

    /// <summary>The latest result of the check; null if the state machine is not typed.</summary>
    public DataChecked? Result { get; private set; }

    public ReleaseFitness? Fitness => Result?.Fitness;

    /// <summary>Whether the server is not ready because of a finding.</summary>
    public bool IsRefused => !IsAdmitted && Fitness?.Findings > 0;

    /// <inheritdoc cref="RaftStatus.IsReleaseUnproven"/>
    public bool IsUnproven => Fitness is { } own && (own.IsChecking || (own.Findings > _fewestFindings && !Result!.HasServed));

    /// <summary>Whether neither a heartbeat nor its response has anything to decide, so that the group may quiesce.</summary>
    public bool IsSettled => IsAdmitted && Fitness?.IsChecking != true;

    /// <summary>Describes the check for which the server's readiness waits; otherwise null.</summary>
    public string? CheckingReason
    {
        get
        {
            if (IsAdmitted || Fitness is not { IsChecking: true, Findings: 0 })
            {
                return null;
            }

            return Result!.Progress is [var check, ..] ? $"its release is {check}" : "its release has yet to check the data";
        }
    }

    public bool IsAdmitted { get; private set; } = true;

    /// <summary>Records that the state machine is typed.</summary>
    public void RequireCheck()
    {
        Result = new DataChecked(default, Conflict: null);
        IsAdmitted = false;
    }

    public void OnChecked(DataChecked result)
    {
        Result = result;
        IsAdmitted |= result is { HasServed: true, Fitness.IsChecking: false };
        AdmitUpTo(fewestFindings: 0);
    }

    /// <summary>Admits the release unless another member's fits the data better.</summary>
    /// <param name="fewestFindings">The findings of the best member, as the leader announces them.</param>
    public void CompareWith(long fewestFindings)
    {
        _fewestFindings = fewestFindings;
        AdmitUpTo(fewestFindings);
    }

    private void AdmitUpTo(long fewestFindings)
    {
        if (Fitness is { IsChecking: false, Findings: not ReleaseFitness.SchemaConflict } own && own.Findings <= fewestFindings)
        {
            IsAdmitted = true;
        }
    }
}
