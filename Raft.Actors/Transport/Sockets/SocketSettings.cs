using System.Net;
using Akka.Configuration;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Sockets;

/// <summary>The settings that <see cref="SocketTransport"/> takes from the section <c>akka.remote.dot-netty.tcp</c>.</summary>
internal sealed record SocketSettings
{
    private const int SmallestFrame = 32_000;
    private const int DefaultFrame = 128_000;
    private const int DefaultQueue = 16 * 1024 * 1024;

    public required string Hostname { get; init; }

    public required string PublicHostname { get; init; }

    public required int Port { get; init; }

    public required int? PublicPort { get; init; }

    public required int MaxFrame { get; init; }

    public required bool LittleEndian { get; init; }

    /// <summary>The maximum size of a connection's send queue in bytes.</summary>
    public required long MaxQueuedBytes { get; init; }

    public required int? SendBuffer { get; init; }

    public required int? ReceiveBuffer { get; init; }

    /// <summary>The timeout for connecting, including the TLS handshake.</summary>
    public required TimeSpan ConnectTimeout { get; init; }

    /// <summary>How long a graceful close waits for the peer to close its side.</summary>
    public required TimeSpan FlushWait { get; init; }

    public required int Backlog { get; init; }

    public required bool NoDelay { get; init; }

    public required bool KeepAlive { get; init; }

    public required bool PreferIPv6 { get; init; }

    /// <summary>
    /// The maximum number of connections with a dedicated reader thread; see <see cref="Sockets.ReaderThreads"/>.
    /// </summary>
    public required int ReaderThreads { get; init; }

    /// <summary>Reads the settings.</summary>
    /// <exception cref="ConfigurationException">A setting is invalid; the message names it.</exception>
    public static SocketSettings Create(ActorSystem system, Config config)
    {
        var hostname = GetStringOrDefault(config, "hostname", IPAddress.Any.ToString());
        var publicPort = config.GetInt("public-port", 0);
        var maxFrame = GetPositiveSize(config, "maximum-frame-size") ?? DefaultFrame;
        return new SocketSettings
        {
            Hostname = hostname,
            PublicHostname = GetStringOrDefault(config, "public-hostname", hostname),
            Port = config.GetInt("port", 2552),
            PublicPort = publicPort > 0 ? publicPort : null,
            MaxFrame = maxFrame >= SmallestFrame
                ? maxFrame
                : throw new ConfigurationException(
                    $"{TlsSettings.Tcp}.maximum-frame-size = {maxFrame}: must be at least {SmallestFrame}"),
            LittleEndian = config.GetString("byte-order", "little-endian") != "big-endian",
            MaxQueuedBytes = Math.Max(2L * maxFrame, GetPositiveSize(config, "write-buffer-high-water-mark") ?? DefaultQueue),
            SendBuffer = GetPositiveSize(config, "send-buffer-size"),
            ReceiveBuffer = GetPositiveSize(config, "receive-buffer-size"),
            ConnectTimeout = config.GetTimeSpan("connection-timeout", TimeSpan.FromSeconds(15)),
            FlushWait = system.Settings.Config.GetTimeSpan("akka.remote.flush-wait-on-shutdown", TimeSpan.FromSeconds(2)),
            Backlog = config.GetInt("backlog", 4096),
            NoDelay = config.GetBoolean("tcp-nodelay", true),
            KeepAlive = config.GetBoolean("tcp-keepalive", true),
            PreferIPv6 = config.GetBoolean("dns-use-ipv6", false),
            ReaderThreads = config.GetInt("reader-threads", 16),
        };
    }

    private static string GetStringOrDefault(Config config, string key, string fallback) =>
        config.GetString(key, string.Empty) is { } text && !string.IsNullOrWhiteSpace(text) ? text : fallback;

    private static int? GetPositiveSize(Config config, string key) =>
        config.GetByteSize(key, null) is { } bytes && bytes > 0 ? (int)bytes : null;
}
