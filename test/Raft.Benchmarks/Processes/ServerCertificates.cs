namespace Raft.Benchmarks.Processes;

/// <summary>Issues certificates for servers on the loopback address, with the host's <c>certificates</c> command.</summary>
internal static class ServerCertificates
{
    /// <summary>Creates a server's certificate unless it exists, and returns the HOCON that uses it.</summary>
    public static string Create(string directory, string group, string server)
    {
        var file = Path.Combine(directory, server, $"{server}.pfx");
        if (!File.Exists(file))
        {
            // The command signs only for a cluster that it recognizes by an existing server.
            var servers = server == "n1" ? "n1=127.0.0.1" : $"n1=127.0.0.1,{server}=127.0.0.1";
            ProcessGroup.RunHostCommand("certificates", "--out", directory, "--group", group, "--servers", servers);
        }

        return $$"""
            raft.tls.authority = {{HoconText.Quote(Path.Combine(directory, "authority.pem"))}}
            akka.remote.dot-netty.tcp { enable-ssl = true, ssl.certificate.path = {{HoconText.Quote(file)}} }
            """;
    }
}
