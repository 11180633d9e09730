using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>
/// Decides whether the data check keeps this server from becoming ready (docs/guide/releases.md). The check counts the stored
/// items that the server's release cannot use, its <i>findings</i>. The server stays unready while the check runs, and while
/// another member has fewer findings. A rolling deploy of a bad release therefore stops at its first server. Once the check lets
/// the server become ready, the release is <i>admitted</i>.
/// <para>
/// Bad data alone never makes all servers unready: some member has the fewest findings, an admitted release stays admitted, and a
/// release that has served before is always admitted.
/// </para>
/// </summary>
internal sealed class ReleaseReadiness(NodeState state, NodeOutput output, StateMachineProxy machine)
{
    private long _fewestFindings;
    private bool _hasBegunCheck;
    private bool _hasReportedAdmission;
    private bool _isBackgroundWorkThrottled;

    /// <summary>The latest result of the check; null if the state machine is not typed.</summary>
    public DataChecked? Result { get; private set; }

    public ReleaseFitness? Fitness => Result?.Fitness;

    /// <summary>Whether the server is not ready because its release cannot use some of the data.</summary>
    public bool IsRefused => !IsAdmitted && Fitness?.Findings > 0;

    /// <summary>Whether this server's release is admitted, and its data check has ended.</summary>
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

    /// <summary>Admits the release, unless another member's release can use more of the data.</summary>
    /// <param name="fewestFindings">The findings of the best member, as the leader announces them.</param>
    public void CompareWith(long fewestFindings)
    {
        _fewestFindings = fewestFindings;
        AdmitUpTo(fewestFindings);
    }

    /// <summary>Begins the data check of a typed state machine, when the state has caught up.</summary>
    /// <param name="hasReachedLeader">Whether this replica has once applied as much as its leader.</param>
    public void BeginCheckIfCaughtUp(bool hasReachedLeader)
    {
        if (_hasBegunCheck || !machine.Profile.HasTransactions || !machine.HasState || machine.IsReplaying)
        {
            return;
        }

        // A new leader does not know yet what is committed, so a follower that has caught up with it may still lack all data.
        var hasEarlierTerms = state.Log.TermAt(machine.LastApplied) == state.Term;
        if (hasEarlierTerms && (state.Role == RaftRole.Leader || hasReachedLeader))
        {
            _hasBegunCheck = true;
            output.TellStateMachine(new BeginDataCheck());
        }
    }

    /// <summary>Lets a typed state machine record that its build has served, once that is so.</summary>
    public void ReportAdmissionIfDue()
    {
        if (!_hasReportedAdmission && machine.Profile.HasTransactions && IsAdmitted)
        {
            _hasReportedAdmission = true;
            output.TellStateMachine(new ReleaseAdmitted());
        }
    }

    /// <inheritdoc cref="ThrottleBackgroundWork"/>
    public void SetBackgroundWorkThrottled(bool isThrottled)
    {
        if (isThrottled != _isBackgroundWorkThrottled)
        {
            _isBackgroundWorkThrottled = isThrottled;
            output.TellStateMachine(new ThrottleBackgroundWork(isThrottled));
        }
    }

    private void AdmitUpTo(long fewestFindings)
    {
        if (Fitness is { IsChecking: false, Findings: not ReleaseFitness.SchemaConflict } own && own.Findings <= fewestFindings)
        {
            IsAdmitted = true;
        }
    }
}
