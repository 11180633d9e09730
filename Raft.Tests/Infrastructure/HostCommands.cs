using System.Text.RegularExpressions;
using Akka.Configuration;
using Raft.Commands;
using Raft.Commands.Settings;
using Raft.Host.Commands;
using Raft.Host.Settings;

namespace Raft.Tests.Infrastructure;

/// <summary>Runs the host's command line in the test process.</summary>
internal static class HostCommands
{
    public static Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        RunAsync(new Dictionary<string, string>(), arguments);

    public static async Task<(int Code, string Output, string Error)> RunAsync(
        IReadOnlyDictionary<string, string> environment, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var code = await HostProgram.RunAsync(arguments, environment, output, error);

        // Whether a command lasts long enough to report its progress depends on the machine.
        return (code, output.ToString(), Regex.Replace(error.ToString(), @"^.+: \d+ MiB(, .+)?\n", "", RegexOptions.Multiline));
    }

    /// <summary>Asserts that a command line succeeds, and returns its output.</summary>
    public static async Task<string> AssertSuccessAsync(IReadOnlyDictionary<string, string> environment, string[] arguments)
    {
        var (code, output, error) = await RunAsync(environment, arguments);
        Assert.True(code == ExitCode.Success, error);
        return output;
    }

    /// <summary>Asserts that a command line fails for a reason.</summary>
    public static async Task AssertFailureAsync(
        IReadOnlyDictionary<string, string> environment, string reason, string[] arguments)
    {
        var (code, _, error) = await RunAsync(environment, arguments);
        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains(reason, error);
    }

    /// <summary>
    /// Asserts that a command line fails with a usage error: one line with the reason and one that points to <c>--help</c>.
    /// </summary>
    public static async Task AssertUsageErrorAsync(params string[] arguments)
    {
        var (code, output, error) = await RunAsync(arguments).WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal((ExitCode.Usage, string.Empty), (code, output));
        Assert.Matches(@"^.+\n.+ --help .+\n$", error);
    }

    public static Config WithEnvironment(Config hocon, IReadOnlyDictionary<string, string> environment) =>
        HostConfiguration.Apply(hocon, ServerConfiguration.Load(environment));
}
