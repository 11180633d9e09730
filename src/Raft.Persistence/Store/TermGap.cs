using Raft.Actors.Protocol.Primitives;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Store;

/// <summary>The offsets that the latest term has skipped, to leave room for the uncommitted events of earlier terms.</summary>
/// <remarks>
/// Leader A appends event x after offset 7 and is cut off. B and C replace it with y, and are then lost. A forced recovery of A
/// commits x at offset 8. If y had had that offset too, a projection that has processed y would skip x unnoticed.
/// </remarks>
/// <param name="Term">The term of the last command that could append events, or of the epoch's start.</param>
/// <param name="Offsets">The skipped offsets.</param>
internal readonly record struct TermGap(long Term, OffsetGap Offsets)
{
    /// <summary>
    /// The offsets skipped per term. An epoch continues from the clock, so elections must not outrun it: this equals 100 ms.
    /// </summary>
    public const long OffsetsPerTerm = 100_000;

    /// <summary>The term of a group's first election, which skips no offsets. The bootstrap takes term 1.</summary>
    public const long FirstTerm = 2;

    /// <summary>The most terms that one gap counts, so that a faulty term cannot exhaust the offsets.</summary>
    public const long MaxTerms = 1000;

    public static TermGap Read(ref WireReader reader) => new(reader.Index(), new OffsetGap(reader.Index(), reader.Index()));

    public void Write(ref WireWriter writer)
    {
        writer.Index(Term);
        writer.Index(Offsets.After);
        writer.Index(Offsets.Before);
    }
}
