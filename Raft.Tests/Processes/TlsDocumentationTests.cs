using System.Diagnostics;
using System.Runtime.CompilerServices;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests that certificates created with the commands in docs/operations/security.md work.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class TlsDocumentationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    [Trait("Category", ProcessGroup.Gate)]
    public async Task Certificates_from_the_documented_command_secure_a_group_and_are_renewed_while_it_runs()
    {
        using var directory = new TemporaryDirectory();
        await RunAsync(directory.Path, (await BlocksAsync())[0]);
        using var group = new HostGroup(
            output,
            options => options with
            {
                // As docs/operations/security.md states, these two variables are the only TLS settings needed.
                Environment = options.Environment
                    .Add("Raft__Tls__Certificate", directory[$"certificates/{options.Id}/{options.Id}.pfx"])
                    .Add("Raft__Tls__Authority", directory["certificates/authority.pem"]),
            },
            scheme: "akka.ssl.tcp");
        await group.StartAsync();
        Assert.Equal(KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("a", "b")).Outcome);
        await group.ConvergedAsync();

        await RunAsync(directory.Path, (await BlocksAsync())[1]);
        await group.EventuallyAsync(() =>
        {
            Assert.All(
                group.Hosts,
                static host => Assert.Contains("reloaded the certificate", host.Output, StringComparison.Ordinal));
            return Task.CompletedTask;
        });
        group.Hosts[2].Kill();
        group.Hosts[2].Start();
        await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("a", "c")).Outcome);
        await group.ConvergedAsync();
    }

    [Fact]
    public async Task Certificates_from_the_documented_openssl_commands_secure_a_group()
    {
        using var directory = new TemporaryDirectory();
        var commands = (await BlocksAsync())
            .Single(static block => block.StartsWith("openssl req", StringComparison.Ordinal)).Split('\n');
        Assert.Equal(5, commands.Length);
        foreach (var (id, skip) in new[] { ("n1", 0), ("n2", 1), ("n3", 1) })
        {
            // Only the first run creates the CA.
            await RunAsync(directory.Path, string.Join('\n', commands[skip..])
                .Replace("n1", id, StringComparison.Ordinal)
                .Replace("10.0.0.1", "127.0.0.1", StringComparison.Ordinal));
        }

        using var group = new HostGroup(
            output,
            options => options with
            {
                Files = [RepositoryFile("hocon/tls.conf")],
                Configuration = options.Configuration + $$"""
                    raft.tls.authority = "{{directory["ca.pem"]}}"
                    akka.remote.dot-netty.tcp.ssl.certificate.path = "{{directory[options.Id + ".pfx"]}}"
                    akka.remote.dot-netty.tcp.ssl.certificate.password = "change-me"

                    """,
            },
            scheme: "akka.ssl.tcp");
        await group.StartAsync();
        Assert.Equal(KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync("a", "b")).Outcome);
        await group.ConvergedAsync();
    }

    /// <summary>Returns the shell code blocks in the Certificates section of docs/operations/security.md.</summary>
    private static async Task<string[]> BlocksAsync()
    {
        var section = (await File.ReadAllTextAsync(RepositoryFile("docs/operations/security.md")))
            .Split("\n## Certificates\n")[1].Split("\n## ")[0];
        return [.. section.Split("```sh\n").Skip(1).Select(static block => block.Split("```")[0].Trim())];
    }

    /// <summary>Runs shell commands, with the example host names replaced by the loopback address.</summary>
    private static async Task RunAsync(string directory, string commands)
    {
        var script = commands
            .Replace("raftctl ", $"dotnet {Path.Combine(HostOptions.CurrentBuild, "Raft.Host.dll")} ", StringComparison.Ordinal)
            .Replace("n1.example+10.0.0.1", "127.0.0.1", StringComparison.Ordinal)
            .Replace("n2.example", "127.0.0.1", StringComparison.Ordinal)
            .Replace("n3.example", "127.0.0.1", StringComparison.Ordinal);
        using var shell = Process.Start(new ProcessStartInfo("sh", ["-e", "-c", script])
        {
            WorkingDirectory = directory,
            RedirectStandardError = true,
        })!;
        var error = await shell.StandardError.ReadToEndAsync();
        await shell.WaitForExitAsync();
        Assert.True(shell.ExitCode == 0, error);
    }

    private static string RepositoryFile(string name, [CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", name));
}
