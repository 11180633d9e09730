using Akka.Event;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>The replica's integrity flags, which survive a restart.</summary>
internal sealed class StoredMarks(ReplicaContext replica)
{
    public bool AreStored { get; private set; } = true;

    public ReplicaMarks Current { get; private set; } = ReplicaMarks.None;

    public void Load() => Current = replica.Files.ReadMarks();

    public void Save(ReplicaMarks marks)
    {
        try
        {
            AreStored &= marks == Current;
            Current = marks;
            Flush();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A server whose journal is in a database may have no writable directory. Each consistency check retries the
            // write.
            replica.Log.Warning(
                "{Server} failed to store its integrity marks in raft.storage.directory: {Reason}",
                replica.Settings.PersistenceId, exception.Message);
        }
    }

    /// <summary>Stores the flags unless they are stored already.</summary>
    /// <exception cref="IOException">The write failed.</exception>
    public void Flush()
    {
        if (!AreStored)
        {
            replica.Files.WriteMarks(Current);
            AreStored = true;
        }
    }
}
