using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using static Raft.HoconText;

namespace Raft.Hosting;

/// <summary>Converts the value of one setting from .NET configuration to HOCON.</summary>
internal static partial class SettingValues
{
    // TimeSpan.Parse would also accept 24:00:00, as 24 days.
    private static readonly string[] ClockFormats = [@"h\:m\:s", @"h\:m\:s\.FFFFFFF", @"d\.h\:m\:s", @"d\.h\:m\:s\.FFFFFFF"];

    /// <exception cref="RaftConfigurationException">The value does not have the type.</exception>
    public static string ToHocon(IConfigurationSection section, SettingType type) => type switch
    {
        SettingType.Duration => Duration(section),
        SettingType.Size when !IsSize(Text(section)) =>
            throw InvalidValue(section, "use a size such as 64KiB, 16MiB or 2GiB, or a number of bytes"),
        SettingType.Integer when !int.TryParse(Text(section), CultureInfo.InvariantCulture, out _) =>
            throw InvalidValue(section, $"use a whole number, up to {int.MaxValue}"),
        SettingType.Boolean => Flag(section),
        SettingType.Choice => Quote(Text(section).ToLowerInvariant()),
        SettingType.Choices => List(Elements(section).Select(static choice => choice.ToLowerInvariant())),
        SettingType.List => List(Elements(section)),
        SettingType.Names => Quote(string.Join(',', Elements(section))),
        _ => Quote(Text(section)),
    };

    public static string Text(IConfigurationSection section) => section.GetChildren().FirstOrDefault() is { } below
        ? throw new RaftConfigurationException($"{below.Path} is not a known setting; {section.Path} takes a single value")
        : section.Value?.Trim() ?? string.Empty;

    /// <summary>Refuses a value in which .NET has replaced bytes that were not UTF-8.</summary>
    /// <exception cref="RaftConfigurationException">A value of the section has such a replacement.</exception>
    public static void RequireValidText(IConfigurationSection section)
    {
        if (section.AsEnumerable().FirstOrDefault(static setting => $"{setting.Key}{setting.Value}".Contains('\uFFFD'))
            is { Key: { } key })
        {
            throw new RaftConfigurationException($"{key} has bytes that are not UTF-8; save the file that sets it as UTF-8");
        }
    }

    public static RaftConfigurationException InvalidValue(IConfigurationSection section, string rule) =>
        new($"{section.Path} = '{section.Value}': {rule}");

    // A single value replaces all elements, because a later configuration source has no other way to shorten a list.
    private static IEnumerable<string> Elements(IConfigurationSection section) =>
        string.IsNullOrEmpty(section.Value) ? section.GetChildren().Select(Text) : [section.Value];

    private static string List(IEnumerable<string> elements) => $"[{string.Join(", ", elements.Select(Quote))}]";

    private static string Flag(IConfigurationSection section) => Text(section).ToUpperInvariant() switch
    {
        "TRUE" or "ON" => "on",
        "FALSE" or "OFF" => "off",
        _ => throw InvalidValue(section, "use true or false"),
    };

    // A bare number is rejected, because it means days in .NET but milliseconds in HOCON.
    private static string Duration(IConfigurationSection section) => Text(section).ToLowerInvariant() switch
    {
        var text when HoconDuration().IsMatch(text) => Quote(text),
        var text when TimeSpan.TryParseExact(text, ClockFormats, CultureInfo.InvariantCulture, out var span) =>
            string.Create(CultureInfo.InvariantCulture, $"{span.TotalMilliseconds:0.####}ms"),
        _ => throw InvalidValue(section, "use a duration such as 500ms, 5s, 2m, 24h, or 00:00:05 with at most 23 hours"),
    };

    // Akka.NET reads an empty size as none, and lets a large one overflow. Either would switch a limit off.
    private static bool IsSize(string text)
    {
        var parts = HoconSize().Match(text).Groups;
        if (!long.TryParse(parts["count"].Value, CultureInfo.InvariantCulture, out var count))
        {
            return false;
        }

        try
        {
            var unit = ConfigurationFactory.ParseString($"unit = 1{parts["unit"].Value}").GetByteSize("unit");
            return count <= long.MaxValue / unit;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"^\d+(\.\d+)? ?(ms|s|m|h|d)$")]
    private static partial Regex HoconDuration();

    [GeneratedRegex(@"^(?<count>\d+) ?(?<unit>[A-Za-z]*)$")]
    private static partial Regex HoconSize();
}
