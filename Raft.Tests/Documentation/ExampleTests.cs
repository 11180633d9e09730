using System.CommandLine.Parsing;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Transport.Identity;
using Raft.Commands.Settings;
using Raft.Host.Commands;
using Raft.Host.Security;
using Raft.Host.Settings;
using Raft.Hosting;

namespace Raft.Tests.Documentation;

/// <summary>Passes each HOCON, JSON and shell example of the documentation to the code that would read it.</summary>
public sealed partial class ExampleTests
{
    private const string Server = """
        raft { server-id = n1, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:4053" }] }
        """;

    [Fact]
    public void Hocon_examples_are_accepted() => Assert.All(BlocksOf("hocon"), static block =>
    {
        var hocon = ShortenedHash().Replace(block.Text, static hash => "sha256:" + hash.Groups[1].Value.PadRight(64, '0'));

        // A token's file exists only on the reader's machine.
        hocon = hocon.Replace("token-file =", "token =", StringComparison.Ordinal);
        HoconSyntaxCheck.Require(hocon, block.File);
        RequireValid(ConfigurationFactory.ParseString(hocon));
    });

    [Fact]
    public void Json_examples_are_accepted() => Assert.All(BlocksOf("json"), static block =>
    {
        var json = new ConfigurationBuilder().AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(block.Text))).Build();
        Assert.True(json.GetSection("Raft").Exists());
        RequireValid(ServerConfiguration.WithRaftSection(Config.Empty, json));
    });

    [Fact]
    public void Command_lines_are_accepted()
    {
        var commands = HostProgram.CreateCommands(new Dictionary<string, string>());

        // .ci/kubernetes runs the one line that needs a shell to compute its arguments.
        var lines = ShellLines().Where(static line => !line.Contains("$(", StringComparison.Ordinal))
            .Select(static line => CommandLine().Match(line)).Where(static match => match.Success).ToList();

        Assert.InRange(lines.Count, 30, int.MaxValue);
        Assert.All(lines, line =>
        {
            var arguments = line.Groups[1].Value.Replace("$RAFT_URL", "http://a", StringComparison.Ordinal);
            commands.Parse([.. CommandLineParser.SplitCommandLine(arguments)]);
        });
    }

    [Fact]
    public void Test_filters_select_a_test()
    {
        var classes = typeof(ExampleTests).Assembly.GetTypes().Select(static type => type.FullName!).ToList();
        var filters = ShellLines().Select(static line => TestFilter().Match(line)).Where(static match => match.Success).ToList();

        Assert.NotEmpty(filters);
        Assert.All(filters, filter =>
            Assert.Contains(classes, name => name.Contains(filter.Groups[1].Value, StringComparison.Ordinal)));
    }

    private static void RequireValid(Config example)
    {
        Assert.Empty(ConfigurationKeys.FindUnknown(example, HostingDefaults.Config));
        Assert.Empty(ConfigurationKeys.FindUnknownInSection(example, NodeConfiguration.Defaults(), "host", ["host.http.users"]));
        var config = example.WithFallback(ConfigurationFactory.ParseString(Server)).WithFallback(NodeConfiguration.Defaults());
        Assert.All(RaftSettings.GroupsOf(config), group => RaftSettings.Create(config, group));
        IdentitySettings.Create(config);
        UserList.Create(config);
    }

    private static IEnumerable<string> ShellLines() => BlocksOf("sh|bash|console")
        .SelectMany(static block => block.Text.Replace("\\\n", " ", StringComparison.Ordinal).Split('\n'));

    private static List<(string File, string Text)> BlocksOf(string language)
    {
        var pattern = new Regex($"^ *```(?:{language})\n(.*?)^ *```", RegexOptions.Singleline | RegexOptions.Multiline);
        var blocks = RepositoryFiles.All.Where(static file => file.EndsWith(".md", StringComparison.Ordinal))
            .SelectMany(file => pattern.Matches(string.Join('\n', RepositoryFiles.Lines(file)))
                .Select(block => (file, block.Groups[1].Value)))
            .ToList();
        Assert.NotEmpty(blocks);
        return blocks;
    }

    [GeneratedRegex("sha256:([0-9A-Fa-f]+)…")]
    private static partial Regex ShortenedHash();

    [GeneratedRegex(@"(?:^ *(?:\S*/)?(?:raftctl|Raft\.Host)|--project Raft\.Host --) ([^#|>]+)")]
    private static partial Regex CommandLine();

    [GeneratedRegex(@"FullyQualifiedName~([\w.]+)")]
    private static partial Regex TestFilter();
}
