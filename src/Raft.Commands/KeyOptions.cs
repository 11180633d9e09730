using System.CommandLine;
using System.Text;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;

namespace Raft.Commands;

/// <summary>The arguments and options that the <c>kv</c> commands share.</summary>
internal sealed class KeyOptions(ServerOptions servers)
{
    public ServerOptions Servers => servers;

    public Argument<string> Key { get; } = new("key") { Description = "The key, as 'kv list' prints it" };

    public Argument<string> Prefix { get; } = new("prefix")
    {
        Description = "Only the keys that begin with this",
        DefaultValueFactory = static _ => string.Empty,
    };

    public Option<string?> Dictionary { get; } =
        CommandHelpers.NonEmpty<string?>("--dictionary", "The dictionary. Without it, a dictionary's key is DICTIONARY/KEY");

    public Option<string?> Backup { get; } =
        CommandHelpers.NonEmpty<string?>("--backup", "Read the backup at this path or URL, without a server");

    /// <summary>Returns the bytes of a key or prefix that the operator has typed.</summary>
    /// <exception cref="UsageException">The shell has passed bytes that are not UTF-8.</exception>
    public static byte[] Parse(string text) => KeySpelling.Parse(text) ?? throw new UsageException(
        "the key is not UTF-8; write it in double quotes with \\xHH for such bytes, as in '\"caf\\xE9\"'");

    /// <summary>Returns a key as it is printed to an output.</summary>
    public static string Format(ReadOnlySpan<byte> key, TextWriter output) => KeySpelling.Format(key, output.IsAsciiOnly());

    /// <summary>Returns the bytes of a percent-encoded key in a response.</summary>
    public static byte[] Decode(string key) => PercentEncoding.Decode(key, "key", int.MaxValue);

    /// <summary>Formats a value for a single line. A binary or multi-line value is shown as its length.</summary>
    public static string FormatValue(byte[] value) =>
        System.Text.Unicode.Utf8.IsValid(value) && Encoding.UTF8.GetString(value) is var text && !text.Any(char.IsControl)
            ? TerminalText.Escape(text)
            : $"({value.Length} bytes)";

    public static string DescribeExpiry(long milliseconds) =>
        FormattableString.Invariant($"(expires in {milliseconds / 1000.0:0.0} s)");

    /// <exception cref="UsageException">The argument is empty, which is what an unset shell variable expands to.</exception>
    public static byte[] ParseKey(string text) =>
        text.Length > 0 ? Parse(text) : throw new UsageException("the key is empty; a dictionary's empty key is written '\"\"'");

    public byte[] KeyOf(ParseResult parsed) => ParseKey(parsed.GetRequiredValue(Key));

    public byte[] PrefixOf(ParseResult parsed) => Parse(parsed.GetRequiredValue(Prefix));

    /// <summary>Returns the bytes that precede each key of the command's dictionary; empty if it names none.</summary>
    public byte[] ScopeOf(ParseResult parsed) =>
        parsed.GetValue(Dictionary) is { } name ? Encoding.UTF8.GetBytes($"{name}/") : [];

    /// <summary>Returns a path with a query that names the command's dictionary. Further parameters begin with &amp;.</summary>
    public string PathOf(ParseResult parsed, string endpoint) => endpoint + DataOptions.ToQuery(parsed, Dictionary);

    public string PathOf(ParseResult parsed, byte[] key) => $"{PathOf(parsed, "kv")}&key={PercentEncoding.Encode(key)}";
}
