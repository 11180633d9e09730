using Raft.Actors.Node.State;

namespace Raft.Actors.Node;

/// <summary>The calls that still point up.</summary>
internal sealed partial class RaftNode : IAbove
{
    string? IAbove.NotServing => NotServing;
    void IAbove.OnConfigurationChanged() => OnConfigurationChanged();

    void IAbove.OnConfigurationAppended(long index)
    {
        if (index == 1)
        {
            _founding.OnGroupBegun();
        }
    }
}
