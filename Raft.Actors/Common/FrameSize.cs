using Akka.Configuration;

namespace Raft.Actors.Common;

/// <summary>Reads Akka.Remote's <c>maximum-frame-size</c>.</summary>
internal static class FrameSize
{
    /// <summary>Returns the maximum frame size of the enabled transports in bytes; unlimited if there is none.</summary>
    public static long Of(Config systemConfig) => systemConfig.GetStringList("akka.remote.enabled-transports", [])
        .Max(transport => systemConfig.GetByteSize($"{transport}.maximum-frame-size", null)) ?? long.MaxValue;
}
