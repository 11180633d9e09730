using System.Diagnostics.CodeAnalysis;

namespace Raft;

/// <summary>
/// The id of a server in a Raft group. It consists of 1 to 64 characters from <c>A-Z a-z 0-9 . _ -</c>, so that it is valid
/// in actor names, persistence ids and file names. Ids are case-sensitive.
/// </summary>
public readonly record struct ServerId
{
    /// <summary>The maximum length of an id, in characters.</summary>
    public const int MaxLength = 64;

    private readonly string? _value;

    /// <summary>Creates a server id from a string.</summary>
    /// <param name="value">The id.</param>
    /// <exception cref="ArgumentException">The string is empty or too long, or contains an invalid character.</exception>
    public ServerId(string value)
    {
        if (!IsValid(value))
        {
            throw new ArgumentException(
                $"'{value}' is not a valid server id: use 1 to {MaxLength} characters from A-Z a-z 0-9 . _ -", nameof(value));
        }

        _value = value;
    }

    /// <summary>The id as a string; empty for the default value.</summary>
    public string Value => _value ?? string.Empty;

    /// <summary>Whether this is the default value, which represents no server.</summary>
    public bool IsNone => _value is null;

    /// <summary>Returns whether a string is a valid server id. Group names follow the same rule.</summary>
    /// <param name="value">The string to check.</param>
    public static bool IsValid([NotNullWhen(true)] string? value) =>
        value is { Length: > 0 and <= MaxLength }
        && value.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    /// <inheritdoc />
    public override string ToString() => IsNone ? "none" : Value;
}
