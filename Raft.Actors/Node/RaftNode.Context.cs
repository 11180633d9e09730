using Raft.Actors.Node.State;

namespace Raft.Actors.Node;

/// <summary>The calls that still point up.</summary>
internal sealed partial class RaftNode : IAbove
{
    string? IAbove.NotServing => NotServing;
    void IAbove.RequestFlush() => RequestFlush();
    void IAbove.OnConfigurationChanged() => OnConfigurationChanged();
    void IAbove.OnCommitted(long before) => OnCommitted(before);
    void IAbove.StepDown() => BecomeFollower(default);
    void IAbove.StepDownTo(long term) => StepDownTo(term);

    void IAbove.OnConfigurationAppended(long index)
    {
        if (index == 1)
        {
            _founding.OnGroupBegun();
        }
    }

    void IAbove.LeaveWhenRemoved()
    {
        if (_membership.MustLeave)
        {
            ShutDownRemoved();
        }
    }
}
