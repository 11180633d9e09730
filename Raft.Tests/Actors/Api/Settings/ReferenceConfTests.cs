using System.Collections;
using System.Globalization;
using System.Reflection;
using Akka.Configuration.Hocon;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Api.Settings;

/// <summary>Tests that reference.conf matches the settings records: every key is read, and every setting has a key.</summary>
public sealed class ReferenceConfTests
{
    private static readonly string[] NotSettings =
    [
        "inbound-filter.", "remoting.", "tls.", "storage.", "types", "object-formats",
        "node-dispatcher.", "state-machine-dispatcher.", "disk-dispatcher.", "node-mailbox.",
    ];

    [Fact]
    public void Constructed_settings_have_the_defaults_of_reference_conf()
    {
        var (read, constructed) = (Values(RaftSettingsTests.Read("")), Values(
            new RaftSettings { Group = "default", ServerId = Server1 }));
        Assert.Equal(constructed.Keys, read.Keys);
        Assert.Equal(constructed, read);
    }

    [Fact]
    public void Every_key_is_a_setting_and_every_setting_has_a_key()
    {
        var keys = Keys(RaftSettings.DefaultConfig().GetValue("raft").GetObject(), "")
            .Where(static key => !NotSettings.Any(part => key.StartsWith(part, StringComparison.Ordinal)))
            .Append("metadata"); // The section is empty, so it has no keys.
        var settings = Values(new RaftSettings { Group = "default", ServerId = Server1 }).Keys;
        Assert.Equal(settings.Order(), keys.Order());
    }

    /// <summary>Changes one key at a time from its default, and checks that only the corresponding setting changes.</summary>
    [Fact]
    public void Every_key_is_read_into_its_setting()
    {
        var before = Values(RaftSettingsTests.Read(""));
        foreach (var (name, value) in before)
        {
            var (hocon, expected) = NonDefaultValue(name, value);
            var after = Values(RaftSettingsTests.Read($"raft.{name} = {hocon}"));
            Assert.Equal(expected, after[name]);
            Assert.All(before.Keys.Where(other => other != name), other => Assert.Equal(before[other], after[other]));
        }
    }

    private static (string Hocon, object Expected) NonDefaultValue(string name, object value) => (name, value) switch
    {
        ("server-id", _) => ("n7", "n7"),
        ("servers", _) => ("""[{ id = n7, address = "akka.tcp://raft@n7:1" }]""", "n7@akka.tcp://raft@n7:1"),
        ("metadata", _) => ("{ http = a }", "[http, a]"),
        ("state-machine.max-version", _) => ("7", 7L),
        ("snapshots.max-transfer-rate", _) => ("1MiB", 1L << 20),
        ("leader-lease-timeout", TimeSpan span) => ("501ms", span + Milliseconds(1)),
        ("heartbeat-timeout", TimeSpan span) => ("999ms", span - Milliseconds(1)),
        (_, TimeSpan span) =>
            ($"{(span + Milliseconds(1)).TotalMilliseconds.ToString(CultureInfo.InvariantCulture)}ms", span + Milliseconds(1)),
        (_, long number) => ((number + 1).ToString(CultureInfo.InvariantCulture), number + 1),
        (_, bool flag) => (flag ? "off" : "on", !flag),
        (_, Enum choice) when Enum.GetValues(choice.GetType()).Cast<Enum>().First(one => !one.Equals(choice)) is var other =>
            (Key(other.ToString()), other),
        (_, string) => ("other", "other"),
        _ => throw new InvalidOperationException($"{name} has the unsupported type {value.GetType()}"),
    };

    /// <summary>Flattens the settings into a dictionary whose HOCON keys are derived from the property names.</summary>
    private static SortedDictionary<string, object> Values(RaftSettings settings)
    {
        var values = new SortedDictionary<string, object>(StringComparer.Ordinal);
        Add(settings, "");
        return values;

        void Add(object record, string prefix)
        {
            foreach (var property in record.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(
                static property => property.CanWrite))
            {
                var value = property.GetValue(record) ?? string.Empty;
                var key = prefix + (property.GetCustomAttribute<SettingAttribute>()?.Key ?? Key(property.Name));
                if (property.PropertyType.IsDefined(typeof(SettingsSectionAttribute)))
                {
                    Add(value, key + ".");
                }
                else
                {
                    values.Add(key, Normalize(value));
                }
            }
        }
    }

    private static object Normalize(object value) => value switch
    {
        TimeSpan or bool or long or Enum => value,
        int number => (long)number,
        string text => text,
        IEnumerable list => string.Join(';', list.Cast<object>()),
        Raft.Messages.Configuration configuration => configuration.IsEmpty ? string.Empty : configuration.ToString(),
        _ => value.ToString()!,
    };

    private static string Key(string property) => property switch
    {
        nameof(RaftSettings.InitialConfiguration) => "servers",
        _ => string.Concat(property.Select(static (letter, position) =>
            char.IsUpper(letter) ? $"{(position > 0 ? "-" : "")}{char.ToLowerInvariant(letter)}" : letter.ToString())),
    };

    private static IEnumerable<string> Keys(HoconObject section, string prefix) => section.Items.SelectMany(item =>
        item.Value.IsObject() ? Keys(item.Value.GetObject(), $"{prefix}{item.Key}.") : [prefix + item.Key]);
}
