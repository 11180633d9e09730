namespace Raft.Benchmarks.Floor;

/// <summary>The median latencies, in milliseconds, of the operations that every commit requires.</summary>
/// <param name="RoundTrip">One message round trip through Akka.Remote.</param>
/// <param name="Append">One append of the same number of bytes, plus its fdatasync.</param>
/// <param name="Quorum">
/// An append and fsync of the same bytes on all processes, until a majority has finished (<see cref="QuorumAppend"/>).
/// </param>
internal sealed record FloorResult(double RoundTrip, double Append, double Quorum);
