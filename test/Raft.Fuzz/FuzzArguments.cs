using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;

namespace Raft.Fuzz;

/// <summary>The fuzzer's command-line arguments.</summary>
internal sealed record FuzzArguments
{
    /// <summary>The usage text.</summary>
    public const string Usage =
        """
        usage: dotnet run -c Release --project test/Raft.Fuzz -- [TARGET]... [--inputs N] [--seconds S] [--seed SEED]

        Runs N hostile inputs against each target (without --inputs: as many as time allows), for at most S seconds (60 if
        neither is given). SEED is the seed of the first input; later inputs use consecutive seeds. Exits with 1 if an
        input violates an invariant.

          messages    the deserializer of all wire and journal messages
          json        the deserializer of application objects, as JSON
          hyperion    the deserializer of application objects, with Hyperion
          rows             the transactions and snapshots of typed state machines
          inbound-filter   the filter in front of Akka.Remote
          transport   the framing layer below Akka.Remote
          wire        three servers in one process, through their Akka.Remote ports
          http        the same servers, through HTTP
        """;

    /// <summary>The targets to run. An empty list means all targets.</summary>
    public IReadOnlyList<string> Targets { get; init; } = [];

    /// <summary>The maximum number of inputs per target.</summary>
    public long Inputs { get; init; } = long.MaxValue;

    /// <summary>The value of <c>--seconds</c>, or null if it was not given.</summary>
    public TimeSpan? Seconds { get; init; }

    /// <summary>The effective time limit per target.</summary>
    public TimeSpan TimeLimit => Seconds ?? (Inputs == long.MaxValue ? TimeSpan.FromSeconds(60) : TimeSpan.MaxValue);

    /// <summary>The seed of the first input.</summary>
    public ulong Seed { get; init; } = (ulong)RandomNumberGenerator.GetInt32(1, int.MaxValue);

    /// <summary>Parses the command line.</summary>
    /// <exception cref="FormatException">The arguments are invalid; the message gives the reason.</exception>
    public static FuzzArguments Parse(IReadOnlyList<string> args)
    {
        var targets = new Argument<string[]>("targets");
        Option<string> inputs = new("--inputs"), seconds = new("--seconds"), seed = new("--seed");
        var parsed = new System.CommandLine.Command("Raft.Fuzz") { targets, inputs, seconds, seed }.Parse(args);
        if (parsed.Errors is [var error, ..])
        {
            throw new FormatException(error.Message);
        }

        var arguments = new FuzzArguments { Targets = parsed.GetValue(targets) ?? [] };
        if (arguments.Targets.FirstOrDefault(static target => target.StartsWith('-')) is { } unknown)
        {
            throw new FormatException($"unknown option '{unknown}'");
        }

        return arguments with
        {
            Inputs = Number<long>(parsed, inputs) ?? arguments.Inputs,
            Seconds = Number<double>(parsed, seconds) is { } time ? TimeSpan.FromSeconds(time) : null,
            Seed = Number<ulong>(parsed, seed) ?? arguments.Seed,
        };
    }

    private static T? Number<T>(ParseResult parsed, Option<string> option)
        where T : struct, IParsable<T> =>
        parsed.GetValue(option) is not { } text ? null
        : T.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number
        : throw new FormatException($"invalid value '{text}' for {option.Name}");
}
