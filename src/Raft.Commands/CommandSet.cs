using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using System.Reflection;
using Raft.Commands.Offline;

namespace Raft.Commands;

/// <summary>
/// The commands of an executable. <c>Raft.Host</c> and <c>raftctl</c> share the operator commands; only the host can run
/// servers. Usage and environment errors are reported as one line on standard error, never as a stack trace.
/// </summary>
internal sealed class CommandSet
{
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(2);

    private readonly IReadOnlyDictionary<string, string> _environment;
    private readonly RootCommand _root;
    private readonly ServerOptions _options;
    private readonly CliCommand[] _ownCommands;

    // The commands that operate on the local machine and therefore have no --url.
    private readonly CliCommand[] _local;

    /// <summary>Creates the command set from the executable's own commands, followed by the operator commands.</summary>
    public CommandSet(string description, IReadOnlyDictionary<string, string> environment, params CliCommand[] ownCommands)
    {
        _environment = environment;
        _ownCommands = ownCommands;
        _options = new ServerOptions(environment);
        _root = new RootCommand(description);
        _options.AddTo(_root);

        // A key or a prefix may begin with a slash.
        var help = _root.Options.OfType<HelpOption>().Single();
        help.Aliases.Remove("/h");
        help.Aliases.Remove("/?");
        CliCommand[] forRunningServers =
        [
            StatusCommand.Create(_options),
            InitCommand.Create(_options),
            MemberCommands.Create(_options),
            ReplicaCommands.Create(_options),
            UpgradeCommands.Create(_options),
            BackupCommands.Create(_options),
            new ArchiveCommands(_options).Create(),
            new TableCommands(_options).Create(),
            new EntityCommands(_options).Create(),
            EffectCommands.Timer(_options),
            EffectCommands.Outbox(_options),
            new KeyCommands(_options).Create(),
            LockCommand.Create(_options),
            Parent("debug", "Collect diagnostics", SupportCommands.Create(_options)),
        ];
        Array.ForEach(forRunningServers, _options.AddTo);
        _local =
        [
            .. ownCommands,
            new CliCommand("offline", "Read or repair the journal of a stopped server")
            {
                InspectCommand.Create(environment, _options.AsJson),
                RecoverCommand.Create(environment),
                ReadmitCommand.Create(environment),
            },
            CertificatesCommand.Create(),
        ];
        Array.ForEach([.. forRunningServers, .. _local], _root.Add);
        RunOnThreadPool(_root);
    }

    /// <summary>Additional help text, printed after the list of commands.</summary>
    public IEnumerable<string> MoreHelp { get; init; } = [];

    /// <summary>The product version without the commit hash.</summary>
    private static string Version => typeof(CommandSet).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion.Split('+')[0] ?? "unknown";

    /// <summary>Returns how long a command may run after a signal has cancelled it; null if no signal is intercepted.</summary>
    /// <remarks>
    /// A command that takes no cancellation token would use that time to go on, perhaps to replace the state. The signal
    /// therefore ends its process at once, unless the command has its own handler, as a server does.
    /// </remarks>
    public static TimeSpan? GracePeriodOf(ParseResult parsed) => parsed.Action is UncancellableAction ? null : GracePeriod;

    /// <summary>Runs a command, and returns its <see cref="ExitCode"/>.</summary>
    public async Task<int> RunAsync(string[] arguments, TextWriter output, TextWriter error)
    {
        var isServer = false;
        try
        {
            if (arguments is ["--version"])
            {
                await output.WriteLineAsync(Version);
                return ExitCode.Success;
            }

            var parsed = Parse(arguments is ["help", .. var topic] ? [.. topic, "--help"] : arguments);
            isServer = _ownCommands.Contains(parsed.CommandResult.Command);
            return await InvokeAsync(parsed, output, error);
        }
        catch (UsageException exception)
        {
            await error.WriteLineAsync(OneLine.Of(exception.Message));
            await error.WriteLineAsync($"{_root.Name} --help lists the commands, and {_root.Name} COMMAND --help their options");
            return ExitCode.Usage;
        }
        catch (Exception failure) when (failure is RaftConfigurationException or JournalInUseException
            or RecoveryRefusedException or HttpRequestException or IOException or UnauthorizedAccessException
            or OperationCanceledException or Backups.BackupException)
        {
            await error.WriteLineAsync(OneLine.Of(failure.Message));
            return ExitCode.Failure;
        }
        catch (Exception unexpected) when (!isServer)
        {
            // Another program's JSON, or an argument that .NET refuses, can fail in any call. A server's crash keeps its trace.
            await error.WriteLineAsync(OneLine.Of(
                $"the command failed with {unexpected.GetType().Name}: {unexpected.Message} Check its arguments, and that --url "
                + "names the Raft endpoints of this version; if both are right, report this as a bug"));
            return ExitCode.Failure;
        }
    }

    /// <exception cref="UsageException">The command line is invalid.</exception>
    public ParseResult Parse(string[] arguments)
    {
        // Disable response files, so that a value that begins with @ is taken literally.
        var parsed = _root.Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        if (parsed.Errors.Count > 0)
        {
            throw new UsageException(string.Join(' ', parsed.Errors.Select(static wrong => wrong.Message)));
        }

        if (_root.Options.OfType<VersionOption>().Any(version => parsed.GetResult(version) is { Implicit: false }))
        {
            throw new UsageException("--version cannot be combined with other arguments");
        }

        // The parser treats an unknown option as an argument, so "backup --yes" would write a file of that name.
        var unknown = parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(static argument => argument.Tokens.Select(static token => token.Value))
            .Intersect(arguments.TakeWhile(static argument => argument != "--"))
            .FirstOrDefault(static word => word.StartsWith("--", StringComparison.Ordinal));
        if (_local.Contains(TopLevelOf(parsed.CommandResult)) && parsed.GetResult(_options.Urls) is { Implicit: false })
        {
            unknown = _options.Urls.Name;
        }

        return unknown is null ? parsed : throw new UsageException($"the option '{unknown}' is unknown for this command");
    }

    // The grace period begins only once the action has returned its task. One that blocks first, as in reading a pipe, would
    // ignore Ctrl-C.
    private static void RunOnThreadPool(CliCommand command)
    {
        if (command.Action is AsynchronousCommandLineAction action and not UncancellableAction)
        {
            command.SetAction((parsed, token) => Task.Run(() => action.InvokeAsync(parsed, token), CancellationToken.None));
        }

        foreach (var subcommand in command.Subcommands)
        {
            RunOnThreadPool(subcommand);
        }
    }

    private static CliCommand Parent(string name, string description, IEnumerable<CliCommand> subcommands)
    {
        var parent = new CliCommand(name, description);
        subcommands.ToList().ForEach(parent.Add);
        return parent;
    }

    private static CliCommand TopLevelOf(CommandResult result) =>
        result.Parent is CommandResult { Parent: not null } parent ? parent.Command : result.Command;

    private async Task<int> InvokeAsync(ParseResult parsed, TextWriter output, TextWriter error)
    {
        var invocation = new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,
            Output = output,
            Error = error,
            ProcessTerminationTimeout = GracePeriodOf(parsed),
        };
        var exit = await parsed.InvokeAsync(invocation);
        if (parsed.Action is HelpAction && parsed.CommandResult.Command == _root)
        {
            await output.WriteLineAsync($"""
                Commands that contact a running server authenticate with RAFT_HTTP_TOKEN or the certificate
                Raft__Tls__Certificate, and trust Raft__Tls__Authority.
                Exit codes: 0 success, 1 failure, 2 invalid command line.
                {string.Join(Environment.NewLine, MoreHelp)}
                """);
        }

        return exit;
    }
}
