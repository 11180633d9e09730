using Akka.Event;
using Akka.Persistence;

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
            _recovery.Read(LastSequenceNr, message);
        }
    }

    private void OnRecovered()
    {
        _recovery.Check();
        _state.Journal.Recovered(_state.Log.LastIndex);
        _snapshots.Start();
        _storageRepair.Start();
        if (_state.Identity.Journal.IsNone)
        {
            _state.Identity.BeginJournal(_environment.NewIdentity);
        }

        if (StaysExcluded())
        {
            return;
        }

        _recovery.LogResult(_founding.IsEmpty);
        if (_kept.Newest is { } newest)
        {
            _state.CommitSnapshot(newest);
            _membership.Learn(newest.Content.Configuration);
            _loading.LoadTrusted(newest);
        }

        Context.Parent.Tell(NodeRecovered.Instance, Self);
        PublishIntegrity();
        BecomeFollower(default);
        if (_founding.IsEmpty && _state.Settings.InitialConfiguration.IsVoter(_state.Self))
        {
            _founding.Begin(_state.Settings.InitialConfiguration);
        }

        _membership.WarnOfBeginningAlone();
    }

    /// <summary>
    /// Keeps the node excluded if an earlier incarnation detected a safety violation that no operator has resolved. Returns
    /// whether it stays excluded.
    /// </summary>
    private bool StaysExcluded()
    {
        if (_state.Safety.Broken is null && _environment.BrokenSafety is null)
        {
            return false;
        }

        Context.Parent.Tell(NodeRecovered.Instance, Self);
        if (_state.Safety.Broken is null)
        {
            // The journal failed before the exclusion was persisted.
            Exclude(_environment.BrokenSafety!);
        }
        else
        {
            _logger.Error(
                "{Server} remains excluded from its group because the group's safety is broken: "
                    + "{Reason}", PersistenceId, _state.Safety.Broken);
            BecomeExcluded();
        }

        return true;
    }
}
