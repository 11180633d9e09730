namespace Raft.Actors.Node.State;

#pragma warning disable CS1591
/// <summary>The calls that still point up. They go one after the other, as the node learns to settle.</summary>
internal interface IAbove
{
    string? NotServing { get; }
    void OnConfigurationAppended(long index);
    void OnConfigurationChanged();
}
