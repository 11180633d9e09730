using Raft.Actors.Model;

namespace Raft.Actors.Protocol;

/// <summary>What requests take of the bounds for their bytes.</summary>
internal static class RequestSize
{
    /// <summary>A request's size in bytes.</summary>
    public static int Of(IRaftRequest request) => LogEntry.Overhead + request switch
    {
        Apply apply => OfPayload(apply.Command) + apply.Extensions.Length,
        Read read => OfPayload(read.Query),
        RestoreBlock block => block.Bytes.Length,
        _ => 0,
    };

    // An object of the user's is bytes only once it is encoded. One that is large counts as small: the number bounds it.
    private static int OfPayload(object payload) => payload switch
    {
        byte[] bytes => bytes.Length,
        ReadOnlyMemory<byte> bytes => bytes.Length,
        EncodedPayload encoded => encoded.Length,
        _ => 0,
    };
}
