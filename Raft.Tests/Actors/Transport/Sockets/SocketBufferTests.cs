using Akka.Configuration;
using Raft.Actors.Transport.Sockets;

namespace Raft.Tests.Actors.Transport.Sockets;

/// <summary>Tests that the kernel sizes the socket buffers, unless the user has set them.</summary>
public sealed class SocketBufferTests
{
    [Theory]
    [InlineData(false, "", null)]
    [InlineData(true, "", null)]
    [InlineData(true, "send-buffer-size = 1MiB, receive-buffer-size = 1MiB", 1 << 20)]
    public async Task Buffers_have_a_size_only_if_the_user_sets_one(bool isSharedSystem, string settings, int? size)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.remote.dot-netty.tcp { {{settings}} }
            """);
        using var system = ActorSystem.Create(
            "raft", config.WithFallback(isSharedSystem ? RaftRemoting.SharedDefaults : RaftRemoting.Defaults));

        var sockets = SocketSettings.Create(system, system.Settings.Config.GetConfig("akka.remote.dot-netty.tcp"));

        await system.Terminate();
        Assert.Equal((size, size), (sockets.SendBuffer, sockets.ReceiveBuffer));
    }
}
