using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Restore;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Storage;

/// <summary>
/// The files of manual restores of on-disk states, with one file system for each disk. A replica that has lost its upload can
/// usually fetch the leader's state, which would hide the loss, so each start checks the upload directly.
/// </summary>
internal sealed class SimulatedUploads(ulong seed)
{
    private static readonly string Directory = Path.GetFullPath("/simulated/replica");

    private readonly Dictionary<SimulatedDisk, SimulatedFileSystem> _fileSystems = [];

    /// <summary>Loses what the previous process did not sync, and returns the resources for the next one.</summary>
    /// <param name="disk">The server's disk.</param>
    /// <param name="createTrialMachine">Creates a state machine that is connected to neither the disk nor the invariants.</param>
    /// <param name="report">Reports a violation.</param>
    public RestoreResources Restart(SimulatedDisk disk, Func<IStateMachine> createTrialMachine, Action<string> report)
    {
        if (!_fileSystems.TryGetValue(disk, out var fileSystem))
        {
            fileSystem = new SimulatedFileSystem(SeededRandom.Stream(seed, $"uploads {_fileSystems.Count}"));
            fileSystem.CreateDirectory(Directory);
            fileSystem.WriteBack();
            _fileSystems.Add(disk, fileSystem);
        }

        fileSystem.LosePower(probability: 0.5);
        var files = new RestoreFiles(fileSystem, Directory);
        if (disk.State.Last is { Bookmark.IsEmpty: false } commit && FindLoss(files, commit) is { } loss)
        {
            report($"a restart lost the upload that its state needs; {loss}");
        }

        return RestoreResources.Unlimited with { Files = files, CreateTrialMachine = createTrialMachine };
    }

    private static string? FindLoss(RestoreFiles files, StateCommit commit)
    {
        using var replacement = new StateReplacement(RestoreResources.Unlimited, static failure => throw failure)
        {
            OpenDurable = (id, received) => files.OpenUpload(id, received, static _ => { }),
        };
        replacement.ReadProgress(Bookmark.Read(commit.Bookmark, out _).Restore);
        try
        {
            using var upload = replacement.ViewUpload();
            _ = upload?.Blocks().Count();
            return null;
        }
        catch (RestoreObstacleException lost)
        {
            return lost.Message;
        }
    }
}
