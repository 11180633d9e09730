using Akka.Configuration;
using Raft.Actors.Common;

namespace Raft.Actors.Protocol;

/// <summary>
/// Verifies that every entry fits into an Akka.Remote frame. Akka.Remote silently drops messages above its
/// maximum-frame-size, so an accepted command that is too large to replicate would stall the group forever.
/// </summary>
internal static class FrameSizeCheck
{
    /// <summary>
    /// The bytes that a message needs in addition to its entries: its header, the actor paths and Akka.Remote's envelope.
    /// </summary>
    public const int Overhead = 4 * 1024;

    /// <summary>Returns the maximum frame size of an actor system in bytes; unlimited if remoting is disabled.</summary>
    public static long GetMaxFrameSize(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress.HasLocalScope
        ? long.MaxValue
        : FrameSize.Of(system.Settings.Config);

    /// <summary>Checks a node's size limits against the frame size of each enabled transport.</summary>
    /// <param name="systemConfig">The actor system's configuration, including the <c>akka</c> section.</param>
    /// <param name="settings">The node's settings.</param>
    /// <exception cref="RaftConfigurationException">
    /// A limit exceeds a frame size; the message names both settings and their values.
    /// </exception>
    public static void Validate(Config systemConfig, RaftSettings settings)
    {
        var (limit, limitName) = settings.Admission.MaxCommandBytes >= settings.Replication.MaxBytesPerMessage
            ? (settings.Admission.MaxCommandBytes, "raft.admission.max-command-bytes")
            : (settings.Replication.MaxBytesPerMessage, "raft.replication.max-bytes-per-message");
        foreach (var transport in systemConfig.GetStringList("akka.remote.enabled-transports", []))
        {
            var frameName = $"{transport}.maximum-frame-size";
            var frame = systemConfig.GetByteSize(frameName, null);
            if (frame is null)
            {
                throw new RaftConfigurationException(
                    $"{frameName} is not set, but akka.remote.enabled-transports lists {transport}; set it to at least "
                    + $"{limit + (long)Overhead}");
            }

            if (frame < limit + (long)Overhead)
            {
                throw new RaftConfigurationException(
                    $"{limitName} = {limit} does not fit into {frameName} = {frame}: a message needs up to {Overhead} bytes "
                    + $"of overhead, so raise the frame size to at least {limit + (long)Overhead} on every node, or lower the "
                    + "limit");
            }
        }
    }
}
