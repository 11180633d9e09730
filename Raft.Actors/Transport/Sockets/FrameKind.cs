namespace Raft.Actors.Transport.Sockets;

/// <summary>Decides how a frame waits on a congested connection.</summary>
internal enum FrameKind
{
    /// <summary>Waits in order, and is refused if the queue is full.</summary>
    Ordinary,

    /// <summary>Links two servers, and overtakes the frames that wait.</summary>
    Urgent,

    /// <summary>Cannot be produced again, so it may wait beyond the queue's limit. Other kinds then overtake it.</summary>
    CommandResult,
}
