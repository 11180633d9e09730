using System.Globalization;

namespace Raft.Simulation.Commands;

/// <summary>
/// The arguments that follow a command's name: positional values, options with a value, and flags. An unknown option is an
/// error.
/// </summary>
internal sealed class Arguments
{
    private readonly Dictionary<string, string> _options = new(StringComparer.Ordinal);
    private readonly List<string> _values = [];

    /// <summary>Parses the arguments.</summary>
    /// <param name="arguments">The command-line arguments.</param>
    /// <param name="names">
    /// The options that the command accepts. A name that ends with <c>!</c> is a flag and takes no value.
    /// </param>
    public Arguments(IReadOnlyList<string> arguments, params string[] names)
    {
        for (var i = 0; i < arguments.Count; i++)
        {
            if (!arguments[i].StartsWith("--", StringComparison.Ordinal))
            {
                _values.Add(arguments[i]);
            }
            else if (names.Contains($"{arguments[i]}!"))
            {
                _options[arguments[i]] = string.Empty;
            }
            else if (!names.Contains(arguments[i]))
            {
                throw new UsageException($"unknown option {arguments[i]}");
            }
            else if (i + 1 == arguments.Count)
            {
                throw new UsageException($"{arguments[i]} needs a value");
            }
            else
            {
                _options[arguments[i]] = arguments[++i];
            }
        }
    }

    public IReadOnlyList<string> Values => _values;

    public bool Has(string name) => _options.ContainsKey(name);

    public string? Text(string name) => _options.GetValueOrDefault(name);

    public long? Number(string name) => Text(name) is { } text ? Parse<long>(name, text) : null;

    public TimeSpan? Seconds(string name) => Text(name) is { } text ? TimeSpan.FromSeconds(Parse<double>(name, text)) : null;

    /// <summary>Parses the positional value at an index as a seed.</summary>
    public ulong Seed(int index) =>
        index < Values.Count ? Parse<ulong>("the seed", Values[index]) : throw new UsageException("a seed is missing");

    private static T Parse<T>(string name, string text)
        where T : struct, IParsable<T> =>
        T.TryParse(text, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new UsageException($"invalid value '{text}' for {name}");
}

/// <summary>The exception thrown for an invalid command line.</summary>
internal sealed class UsageException(string message) : Exception(message);
