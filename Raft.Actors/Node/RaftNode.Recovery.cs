using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Node.Consensus;

namespace Raft.Actors.Node;

/// <summary>Node startup: replays the journal (<see cref="JournalRecovery"/>), then joins the group as a follower.</summary>
internal sealed partial class RaftNode
{
    /// <inheritdoc />
    protected override void OnRecover(object message)
    {
        if (message is RecoveryCompleted)
        {
            OnRecovered();
        }
        else
        {
            _recovery.Replay(LastSequenceNr, message);
            _eviction.EvictIfDue([], archived: null);
        }
    }

    private void OnRecovered()
    {
        _recovery.Validate();
        _state.Journal.Recovered(_state.Log.LastIndex);
        _machine.OnRecovered();
        _snapshots.Start();
        _services.OnRecovered();
        if (_state.Identity.Journal.IsNone)
        {
            _state.Identity.InitializeJournal(_environment.NewIdentity);
        }

        if (TryResumeExclusion())
        {
            return;
        }

        _recovery.LogResult(_bootstrapper.IsEmpty);
        if (_retainedSnapshots.Newest is { } newest)
        {
            _state.CommitSnapshot(newest);
            _membership.RecordMembership(newest.Content.Configuration);
            _snapshotSelector.LoadTrusted(newest);
        }

        Context.Parent.Tell(NodeRecovered.Instance, Self);
        _services.PublishIntegrity();
        BecomeFollower(default);

        // A state machine that has thrown may throw again, so its node must not get ahead of the others.
        _mayCampaignAtStart = _state.Log.LastIndex > 0 && _environment.PreviousFailure is null;
        if (_bootstrapper.IsEmpty && _state.Settings.InitialConfiguration.IsVoter(_state.Self))
        {
            if (_environment.ListensBeforeBootstrap && _state.Settings.InitialConfiguration.Voters.Length > 1)
            {
                _bootstrapper.ListenForSurvivors();
            }

            _bootstrapper.Start(_state.Settings.InitialConfiguration);
        }

        _membership.WarnIfSoloBootstrapPossible();
    }

    /// <summary>
    /// Keeps the node excluded if an earlier incarnation detected a safety violation that no operator has resolved. Returns
    /// whether it stays excluded.
    /// </summary>
    private bool TryResumeExclusion()
    {
        if (_state.Safety.Violation is null && _environment.BrokenSafety is null)
        {
            return false;
        }

        Context.Parent.Tell(NodeRecovered.Instance, Self);
        if (_state.Safety.Violation is null)
        {
            // The journal failed before the exclusion was persisted.
            Exclude(_environment.BrokenSafety!);
        }
        else
        {
            _logger.Error(
                "{Server} remains excluded from its group because the group's safety is broken: "
                    + "{Reason}", PersistenceId, _state.Safety.Violation);
            BecomeExcluded();
        }

        return true;
    }
}
