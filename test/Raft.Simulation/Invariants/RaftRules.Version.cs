using Raft.TestKit.Servers;

namespace Raft.Simulation.Invariants;

/// <summary>The invariants for state machine versions.</summary>
internal sealed partial class RaftRules
{
    private readonly SortedDictionary<long, int> _versions = [];

    /// <summary>The highest version of any applied command.</summary>
    public int HighestVersion => _versions.Count == 0 ? 0 : _versions.Values.Max();

    /// <summary>
    /// Checks that a command has the same version on every replica and in every replay, and that the state machine supports
    /// that version.
    /// </summary>
    public void CheckVersion(SimulatedServer server, int supported, in Command command)
    {
        if (command.Version > supported)
        {
            Report(
                $"{server.Id} applied entry {command.Index} of version {command.Version}, but its state machine supports only "
                    + $"version {supported}");
        }

        if (!_versions.TryAdd(command.Index, command.Version) && _versions[command.Index] != command.Version)
        {
            Report(
                $"{server.Id} applied entry {command.Index} as version {command.Version}; another server applied it as "
                    + $"version {_versions[command.Index]}");
        }
    }

    /// <summary>
    /// Checks that a state machine never restores a state produced by commands of a version that it does not support.
    /// </summary>
    public void CheckRestoredVersion(SimulatedServer server, int supported, long index)
    {
        foreach (var (applied, version) in _versions)
        {
            if (applied <= index && version > supported)
            {
                Report(
                    $"{server.Id} restored the state at entry {index}, but its state machine supports version {supported}, "
                        + $"not version {version} of entry {applied}");
                return;
            }
        }
    }
}
