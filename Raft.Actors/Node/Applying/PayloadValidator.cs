using Raft.Actors.Node.State;
using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// Checks that a request's payload can be serialized for other servers. A request from another process has already been
/// serialized. A local request has not, and must not be accepted here if it would be rejected elsewhere.
/// </summary>
internal static class PayloadValidator
{
    /// <summary>Returns a failure if the request's command or query cannot be serialized, or null.</summary>
    public static RaftFailure? Validate(NodeState state, PayloadCodec codec, IRaftRequest request)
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
        catch (PayloadException exception)
        {
            return ToFailure(state, exception);
        }
    }

    /// <summary>Converts a serialization error to the failure for the client.</summary>
    public static RaftFailure ToFailure(NodeState state, PayloadException exception) => exception.Size is { } encoded
        ? new TooLarge(encoded, state.Settings.Admission.MaxCommandBytes)
        : new InvalidRequest(exception.Message);
}
