using Raft.Actors.Node.State;
using Raft.Actors.Serialization;

namespace Raft.Actors.Node.Machine;

/// <summary>
/// Whether what a request carries can go to another server. A request over the wire has shown that already; one from this process
/// must not be taken here and refused elsewhere.
/// </summary>
internal static class Carriage
{
    /// <summary>Why a request's command or query cannot be sent; null where it can.</summary>
    public static RaftFailure? WhyNot(NodeState state, PayloadCodec codec, IRaftRequest request)
    {
        try
        {
            switch (request)
            {
                case Apply apply:
                    _ = codec.EncodeReadable(apply.Command);
                    break;
                case Read read:
                    _ = codec.EncodeReadable(read.Query);
                    break;
            }

            return null;
        }
        catch (PayloadException unfit)
        {
            return RefusalOf(state, unfit);
        }
    }

    /// <summary>The answer to a client whose payload cannot be sent.</summary>
    public static RaftFailure RefusalOf(NodeState state, PayloadException unfit) => unfit.Size is { } encoded
        ? new TooLarge(encoded, state.Settings.Intake.MaxCommandBytes)
        : new InvalidRequest(unfit.Message);
}
