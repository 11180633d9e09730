using System.Reflection;
using System.Runtime.CompilerServices;
using Raft.Actors.Node;

namespace Raft.Tests.Architecture;

/// <summary>
/// Tests the structure of the node. The node actor stays readable as long as it only wires its components together and leaves
/// the decisions to them.
/// </summary>
public sealed class NodeShapeTests
{
    private const int MaxFilesThatAssign = 2;

    /// <summary>
    /// The fields that are still assigned in too many files. Remove a field from this list when you move it into a component.
    /// </summary>
    private static readonly string[] Scattered = [];

    private static IReadOnlyList<(string Path, string[] Lines)> Files { get; } =
    [
        .. SourceFiles.Of("Raft.Actors").Where(static file =>
            file.Path == "Node/RaftNode.cs" || file.Path.StartsWith("Node/RaftNode.", StringComparison.Ordinal)),
    ];

    private static IReadOnlyList<string> Fields { get; } =
    [
        .. typeof(RaftNode)
            .GetFields(
                BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic
                | BindingFlags.DeclaredOnly)
            .Where(static field => !field.IsLiteral && !field.IsDefined(typeof(CompilerGeneratedAttribute)))
            .Select(static field => field.Name)
            .Order(StringComparer.Ordinal),
    ];

    [Fact]
    public void Node_state_has_no_fields_of_Akka_types() => Assert.DoesNotContain(
        FieldsOf("Raft.Actors.Node.Consensus.State"),
        static field => $"{field.FieldType}".Contains("Akka", StringComparison.Ordinal));

    /// <summary>
    /// A component of <c>RaftNode</c> that holds the node or a callback could re-enter its caller. Follow-up actions belong
    /// in <c>RaftNode.Settle</c>.
    /// </summary>
    [Fact]
    public void No_component_holds_the_node_or_a_callback() => Assert.DoesNotContain(
        FieldsOf("Raft.Actors.Node"),
        static field => field.DeclaringType != typeof(RaftEnvironment)
            && (field.FieldType == typeof(RaftNode) || field.FieldType.Name.StartsWith("Action", StringComparison.Ordinal)));

    [Fact]
    public void RaftNode_field_is_assigned_in_at_most_two_files()
    {
        var assignments = Files
            .SelectMany(static file => FieldAssignments.In(file.Lines).Select(name => (name, file.Path)))
            .Where(static assignment => Fields.Contains(assignment.name))
            .ToLookup(static assignment => assignment.name, static assignment => assignment.Path);

        var scattered = assignments.Where(static field => field.Count() > MaxFilesThatAssign).ToArray();

        Assert.NotEmpty(assignments);
        Assert.True(
            scattered.Select(static field => field.Key).Order(StringComparer.Ordinal).SequenceEqual(Scattered),
            $"""
            The fields of RaftNode that are assigned in more than {MaxFilesThatAssign} of its files differ from those listed in
            {nameof(NodeShapeTests)}.
            Found:
            {string.Join('\n', scattered.Select(static field => $"{field.Key}: {string.Join(", ", field)}"))}
            Listed:
            {string.Join('\n', Scattered)}
            Move a newly found field into a component of the node.
            Remove a field that is now assigned in fewer files from the list.
            """);
    }

    [Theory]
    [InlineData("        _value = 1;", "_value")]
    [InlineData("    private int _value = 1;", "_value")]
    [InlineData("        _value ??= 1;", "_value")]
    [InlineData("        _value <<= 1;", "_value")]
    [InlineData("        _value += 1;", "_value")]
    [InlineData("        _value++;", "_value")]
    [InlineData("        --_value;", "_value")]
    [InlineData("        Read(out _value);", "_value")]
    [InlineData("        Change(ref _value);", "_value")]
    [InlineData("        (_value, _other) = (1, 2);", "_other", "_value")]
    [InlineData("        (_value,\n            var other) = (1, 2);", "_value")]
    [InlineData("        _other = _value = 1;", "_other", "_value")]
    [InlineData("        if (_value == 1)")]
    [InlineData("        if (_value <= 1 || _value >= 2 || _value != 3)")]
    [InlineData("        Take(_value => 1);")]
    [InlineData("        _value.Term = 1;")]
    [InlineData("        other._value = 1;")]
    [InlineData("        // _value = 1;")]
    [InlineData("    /// _value = 1;")]
    [InlineData("        Take(_value); // _value = 1;")]
    public void Every_form_of_field_assignment_is_detected_without_false_positives(string code, params string[] names) =>
        Assert.Equal(names, FieldAssignments.In(code.Split('\n')));

    private static FieldInfo[] FieldsOf(string folder)
    {
        var fields = typeof(RaftNode).Assembly.GetTypes()
            .Where(type => !type.IsNested && type.FullName!.StartsWith($"{folder}.", StringComparison.Ordinal))
            .SelectMany(static type => type.GetTypeInfo().DeclaredFields)
            .ToArray();
        Assert.NotEmpty(fields);
        return fields;
    }
}
